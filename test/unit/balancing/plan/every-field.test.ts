import assert from 'node:assert/strict';
import { it } from 'node:test';
import { virtualServiceSpecSchema } from '../../../../src/objects/api/virtual-service/virtual-service.ts';
import { addressPool, desire, podServer, realServer, slice, virtualService } from './world.ts';

/** No field of a VirtualService is accepted and ignored: each one changes the desired state. */

const checked = { healthCheck: { tcp: {} } };
const intercept = { sourceRanges: ['203.0.113.0/24'], networks: ['0.0.0.0/0'], ports: [{ port: 80 }] };
const unnamed = { addresses: undefined };

/** For each field a value, and what else the VirtualService needs for it. */
const samples = {
  addresses: [[{ ip: '192.0.2.11' }]],
  addressFamilies: [['IPv6'], unnamed],
  missingAddresses: ['LeaveOut', { ...unnamed, addressFamilies: ['IPv4', 'IPv6'] }, ['192.0.2.0/24']],
  shareAddressesWith: [['zoo']],
  ports: [[{ port: 81 }]],
  portGrouping: ['Together'],
  scheduler: ['lc'],
  schedulerFlags: [['sh-port'], { scheduler: 'sh' }],
  forwarding: [{ method: 'DR' }],
  persistence: [{}],
  onePacket: [true, { ports: [{ port: 53, protocol: 'UDP' }] }],
  ignoredClientFaults: [['NoResponse']],
  sourceRanges: [['203.0.113.0/24']],
  whenUnavailable: [
    'Refuse',
    {
      addresses: [{ network: '0.0.0.0/0', pool: 'caches' }],
      sourceRanges: intercept.sourceRanges,
      forwarding: { method: 'DR' },
    },
  ],
  healthCheck: [{ tcp: {} }],
  onFailure: ['Remove', checked],
  quorum: [{ minimum: 2 }, checked],
  expectedUp: [1, checked],
  sorryServer: [{ addresses: ['10.0.0.9'] }, checked],
  panicThresholdPercent: [50, checked],
  slowStart: [{ durationSeconds: 30 }, checked],
  drain: [{ timeoutSeconds: 7 }],
  weightPolicy: [{ type: 'InFlight' }],
};

function stateOf(web, addresses = ['192.0.2.0/24', '2001:db8::/64']) {
  const guest = virtualService('guest', { ports: [{ port: 8080 }] }, { namespace: 'zoo' });
  const pods = podServer('pods', 'web');
  const fixed = realServer('fixed', 'web', ['10.0.0.5']);
  const state = desire({
    virtualServices: [web, guest],
    realServers: [pods, fixed],
    realServerSlices: [
      slice(pods, [{ address: '10.0.0.6', phase: 'Serving', podUID: 'a', advisedWeight: 7 }]),
    ],
    addressPools: [
      addressPool('public', { addresses }),
      addressPool('caches', {
        addresses: [],
        default: false,
        namespaces: [web.metadata.namespace],
        intercept,
      }),
    ],
  });
  return JSON.stringify(state, (key, value) => {
    // A copy of the object itself proves nothing.
    if (value === web.spec) return undefined;
    return value instanceof Map || value instanceof Set
      ? [...value]
      : typeof value === 'bigint'
        ? `${value}`
        : value;
  });
}

for (const field of Object.keys(virtualServiceSpecSchema.shape))
  it(`spec.${field} changes the desired state`, () => {
    assert.ok(field in samples, 'Add a sample here, and apply the field in src/balancing/plan.');
    const [value, others = {}, addresses] = samples[field];
    const without = stateOf(virtualService('web', others), addresses);
    assert.ok(stateOf(virtualService('web', { ...others, [field]: value }), addresses) !== without);
  });

it('negative control: a field that the plan does not read changes nothing', () => {
  const web = virtualService('web');
  assert.equal(stateOf({ ...web, spec: { ...web.spec, forgotten: true } }), stateOf(web));
});

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { reportVipFaults } from '#plan';
import { addressPool, desire, facts, virtualService } from '../world.ts';

const pool = (spec: object) =>
  addressPool('lan', { addresses: ['192.0.2.10-192.0.2.12'], default: true, ...spec });
const vipsOf = ({ vips }: ReturnType<typeof desire>) => vips.map(({ vip, device }) => `${vip}@${device}`);

describe('a floating address', () => {
  it('is bound without a service, and its ports are left to the host', () => {
    const desired = desire({
      addressPools: [pool({ floatingAddresses: ['192.0.2.99'] })],
      virtualServices: [],
    });
    assert.deepEqual([vipsOf(desired), desired.packetRules.openVips], [['192.0.2.99@eth0'], ['192.0.2.99']]);
  });

  it('is announced as its pool says', () => {
    const addressPools = [pool({ floatingAddresses: ['192.0.2.99'], announce: { routed: {} } })];
    assert.deepEqual(vipsOf(desire({ addressPools, virtualServices: [] })), ['192.0.2.99@lvs0']);
  });

  it('is not assigned to a service, but one can name it', () => {
    const desired = desire({
      addressPools: [pool({ floatingAddresses: ['192.0.2.10', '192.0.2.11'] })],
      virtualServices: [
        virtualService('any', { addresses: [{ pool: 'lan' }] }),
        virtualService('named', { addresses: [{ ip: '192.0.2.11' }] }),
      ],
    });
    assert.deepEqual(vipsOf(desired), ['192.0.2.12@eth0', '192.0.2.11@eth0', '192.0.2.10@eth0']);
    assert.deepEqual(desired.packetRules.openVips, ['192.0.2.11', '192.0.2.10']);
  });

  it('is left out with a warning if it cannot be a VIP, and the others stay', () => {
    const desired = desire({
      addressPools: [pool({ floatingAddresses: ['127.0.0.1', '192.0.2.97', '192.0.2.98', '192.0.2.99'] })],
      virtualServices: [],
      facts: { ...facts, additionalAddresses: ['192.0.2.97'], failover: { directors: ['192.0.2.98'] } },
    });
    assert.deepEqual(vipsOf(desired), ['192.0.2.99@eth0']);
    assert.deepEqual(
      desired.rejections.map(({ reason }) => reason),
      ['AddressReserved', 'AddressOfHost', 'AddressOfPeer'],
    );
  });

  it('has its faults reported for its pool', () => {
    const desired = desire({
      addressPools: [pool({ floatingAddresses: ['192.0.2.99'] })],
      virtualServices: [],
    });
    const [report] = reportVipFaults(desired, [
      { ip: '192.0.2.99', severity: 'error', reason: 'AddressInUse', message: '' },
    ]);
    assert.deepEqual([report?.object.kind, report?.object.name], ['AddressPool', 'lan']);
  });
});

it('otherPorts opens the VIPs of its pool only', () => {
  const { packetRules } = desire({
    addressPools: [pool({ otherPorts: 'Host' }), addressPool('closed', { addresses: ['192.0.2.20/32'] })],
    virtualServices: ['192.0.2.10', '192.0.2.20'].map((ip, index) =>
      virtualService(`web${index}`, { addresses: [{ ip }] }),
    ),
  });
  assert.deepEqual(packetRules.openVips, ['192.0.2.10']);
});

it('an address whose ports are left to the host does not lead to the control ports of the director', () => {
  const reasons = (spec: object, port: number) =>
    desire({
      addressPools: [pool({ realServerCIDRs: ['192.0.2.0/24'], ...spec })],
      virtualServices: [
        virtualService('other', { addresses: [{ ip: '192.0.2.11' }] }),
        virtualService('web', {
          addresses: [{ ip: '192.0.2.10' }],
          forwarding: { method: 'NAT' },
          sorryServer: { addresses: ['192.0.2.11'], port },
        }),
      ],
    }).rejections.flatMap(({ severity, reason }) => (severity === 'error' ? reason : []));
  for (const spec of [{ floatingAddresses: ['192.0.2.11'] }, { otherPorts: 'Host' }])
    assert.deepEqual([reasons(spec, 10_250), reasons(spec, 8080)], [['ControlPort'], []]);
});

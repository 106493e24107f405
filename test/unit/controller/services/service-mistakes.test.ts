/** What an author of a Service reads when no AddressPool can serve it: in an event of the Service, and in its status. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { serviceType, virtualServiceType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { virtualServiceObject } from '../../../support/objects.ts';
import { ClusterRig, type Raw } from '../cluster-rig.ts';

const key = (name: string) => `networking.lvs-operator.io/${name}`;
const bothFamilies = { ipFamilies: ['IPv4', 'IPv6'], ipFamilyPolicy: 'RequireDualStack' };

/** Pools: `public` is the default one, `closed` is for others, and `slow` keeps what is given up. */
const table: readonly (readonly [
  what: string,
  spec: Raw,
  annotations: Readonly<Record<string, string>>,
  reason: string,
  message: RegExp,
])[] = [
  [
    'an address of a pool for others',
    { loadBalancerIP: '203.0.113.1' },
    {},
    'NamespaceNotAdmitted',
    /^203\.0\.113\.1 belongs to AddressPool \S*closed, which does not admit namespace /,
  ],
  [
    'a pool that does not exist',
    {},
    { [key('address-pool')]: 'none' },
    'PoolNotFound',
    /^There is no AddressPool none\.$/,
  ],
  [
    'an address in no pool',
    { loadBalancerIP: '198.18.0.1' },
    {},
    'AddressNotInPool',
    /^198\.18\.0\.1 lies in no AddressPool; add it to a pool/,
  ],
  [
    'an address of another namespace',
    { loadBalancerIP: '192.0.2.20' },
    {},
    'AddressTaken',
    /^192\.0\.2\.20 belongs to namespace \S+-team, where VirtualService holder has it; choose another/,
  ],
  [
    'an address that another namespace has given up',
    { loadBalancerIP: '192.0.2.130' },
    {},
    'AddressNotFree',
    /^192\.0\.2\.130 /,
  ],
  [
    'the port of another Service with the same key',
    {},
    { [key('shared-address')]: 'site' },
    'Conflicted',
    /^TCP 192\.0\.2\.\d+:80 belongs to VirtualService \S+\/first; choose another port or address\.$/,
  ],
  [
    'two families, of which pools have one',
    bothFamilies,
    {},
    'PoolExhausted',
    /^AddressPool \S*public has no free IPv6 address; add addresses to it\.$/,
  ],
];

onEveryServer('a Service that asks for', (environment) => {
  let rig: ClusterRig;
  let team: string;

  const apply = (name: string, spec: Raw, annotations: Readonly<Record<string, string>> = {}) =>
    rig.client.apply(
      serviceType,
      {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { name, namespace: rig.namespace, annotations },
        spec: {
          type: 'LoadBalancer',
          loadBalancerClass: key('lvs'),
          ports: [{ port: 80, protocol: 'TCP' }],
          ...spec,
        },
      },
      { fieldManager: 'people' },
    );
  /** `reason: message` of the condition of lvs-operator, unless it is served. */
  const refusalOf = async (name: string): Promise<string> => {
    const { conditions = [] } = ((await rig.get(serviceType, name))?.['status'] ?? {}) as Raw;
    const [found] = (conditions as Raw[]).filter(
      ({ type, status }) => type === key('Accepted') && status === 'False',
    );
    return found === undefined ? '' : `${String(found['reason'])}: ${String(found['message'])}`;
  };

  before(async () => {
    rig = new ClusterRig(environment);
    team = await environment.openNamespace('team');
    const namespaces = [rig.namespace, team];
    await rig.pool('public', { addresses: ['192.0.2.10-192.0.2.99'], default: true, namespaces });
    await rig.pool('closed', { addresses: ['203.0.113.0/28'], namespaces: ['elsewhere'] });
    await rig.pool('slow', { addresses: ['192.0.2.128/28'], keepReleasedSeconds: 3600, namespaces });
    await rig.director('a');
    await rig.start();
    for (const [name, ip] of [
      ['holder', '192.0.2.20'],
      ['gone', '192.0.2.130'],
    ] as const) {
      await rig.client.apply(
        virtualServiceType,
        virtualServiceObject(name, { addresses: [{ ip }] }, { namespace: team }),
        { fieldManager: 'team' },
      );
      await time.until(`${name} has its address`, async () => (await rig.holders(ip)).length === 1);
    }
    const { metadata } = await rig.client.get(virtualServiceType, { name: 'gone', namespace: team });
    await rig.client.delete(virtualServiceType, metadata, String(metadata.uid));
    await time.until('it is given up', async () =>
      /released/.test((await rig.holders('192.0.2.130')).join()),
    );
    await apply('first', {}, { [key('shared-address')]: 'site' });
    await rig.waitFor('first', 'AddressAssigned', 'True Assigned');
  });
  after(() => rig.close());

  for (const [index, [what, spec, annotations, reason, message]] of table.entries())
    it(`${what} is told ${reason}, and nothing else is harmed`, async () => {
      const name = `mistake-${index}`;
      await apply(name, spec, annotations);
      await time.until('an event says so', async () => (await rig.events(name, 'Service')).includes(reason));
      await time.until('its status says so', async () => (await refusalOf(name)) !== '');
      const [told = '', ...words] = (await refusalOf(name)).split(': ');
      assert.equal(told, reason);
      assert.match(words.join(': '), message);
      assert.equal(await rig.condition('first', 'Accepted'), 'True Accepted');
      await rig.remove(serviceType, name);
      await rig.remove(virtualServiceType, name);
    });
});

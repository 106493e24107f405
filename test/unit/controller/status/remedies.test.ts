import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { lookUpReason } from '#base';
import { podType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { ClusterRig } from '../cluster-rig.ts';

interface Mistake {
  name: string;
  reason: string;
  service: object;
  server: object;
  repair: object[] | (() => unknown);
}

const pods = (app: string) => ({ podSelector: { matchLabels: { app } } });
const machine = (ip: string) => ({ podSelector: undefined, addresses: [ip] });
const twoPorts = {
  ports: [
    { name: 'plain', port: 80 },
    { name: 'secure', port: 443 },
  ],
};
const secure = { name: 'secure', port: 8443 };

onEveryServer('a mistake in a VirtualService or its RealServer', (environment) => {
  let rig: ClusterRig;
  const from = (pool: string) => ({ addresses: [{ pool: environment.clusterName(pool) }] });
  const setReady = (status: string) =>
    rig.client.mergePatch(
      podType,
      { name: 'slow', namespace: rig.namespace },
      { status: { conditions: [{ type: 'Ready', status }] } },
      { subresource: 'status' },
    );

  /** The reason, the specs of the two objects, and what its remedy says to do: an action, or fields to change. */
  const mistakes = (): Mistake[] =>
    [
      ['NoDefaultPool', { addresses: undefined }, {}, [from('main'), {}]],
      ['PoolNotFound', from('late'), {}, () => rig.pool('late', { addresses: ['192.0.2.100'] })],
      ['NamespaceNotAdmitted', from('closed'), {}, [from('main'), {}]],
      [
        'PoolExhausted',
        from('small'),
        {},
        () => rig.pool('small', { addresses: ['192.0.2.110-192.0.2.111'] }),
      ],
      [
        'NamespaceLimitReached',
        from('limited'),
        {},
        () => rig.pool('limited', { addresses: ['192.0.2.120-192.0.2.125'], maxAddressesPerNamespace: 2 }),
      ],
      [
        'AddressNotInPool',
        { addresses: [{ ip: '192.0.2.130' }] },
        {},
        () => rig.pool('more', { addresses: ['192.0.2.130'] }),
      ],
      ['Conflicted', { addresses: [{ ip: '192.0.2.110' }] }, {}, [{ ports: [{ port: 81 }] }, {}]],
      [
        'NoRealServers',
        {},
        { virtualServiceRef: { name: 'misspelt' } },
        [{}, { virtualServiceRef: { name: 'norealservers' } }],
      ],
      ['NoMatchingPods', {}, pods('wbe'), [{}, pods('web')]],
      ['NoReadyPods', {}, pods('slow'), () => setReady('True')],
      ['NoneServing', {}, { weight: 0 }, [{}, { weight: 1 }]],
      [
        'PortNotFound',
        { ports: [{ name: 'secure', port: 443 }] },
        { ports: [{ ...secure, name: 'scure' }] },
        [{}, { ports: [secure] }],
      ],
      ['PortWithoutServers', twoPorts, { ports: [secure] }, [{}, { ports: [secure, twoPorts.ports[0]] }]],
      [
        'PortMissing',
        { ...twoPorts, portGrouping: 'Together' },
        { ports: [secure] },
        [{}, { ports: undefined }],
      ],
      [
        'PortMismatch',
        { forwarding: { method: 'DR' } },
        { ...machine('198.51.100.1'), ports: [{ port: 8080 }] },
        [{}, { ports: undefined }],
      ],
      ['RealServerNotAllowed', {}, machine('198.51.100.200'), () => mainPool('198.51.100.0/24')],
      ['AddressFamilyMismatch', {}, machine('2001:db8:5::1'), [{ forwarding: { method: 'TUN' } }, {}]],
      [
        'HealthCheckThroughNat',
        {},
        { healthCheck: { tcp: {}, through: 'virtualService' } },
        [{}, { healthCheck: { tcp: {}, through: 'realServer' } }],
      ],
    ].map(([reason, service, server, repair]) => ({
      name: reason.toLowerCase(),
      reason,
      service,
      server,
      repair,
    }));

  const mainPool = (servers: string) =>
    rig.pool('main', { addresses: ['192.0.2.10-192.0.2.49'], realServerCIDRs: [servers, '2001:db8:5::/64'] });
  async function apply(name: string, service: object, server: object): Promise<void> {
    await rig.virtualService(name, { ...from('main'), ...service });
    await rig.realServer(name, name, { ...pods('web'), ...server });
  }
  async function untilReady(name: string, holds: (ready) => boolean): Promise<void> {
    let ready;
    await time
      .until(`Ready of ${name} follows`, async () => {
        await rig.director('a');
        ready = (await rig.status(name)).conditions.find(({ type }) => type === 'Ready');
        return ready !== undefined && holds(ready);
      })
      .catch(() => assert.fail(`${name}: ${JSON.stringify(ready)}`));
  }

  before(async () => {
    rig = new ClusterRig(environment);
    await mainPool('198.51.100.0/25');
    await rig.pool('closed', { addresses: ['192.0.2.140'], namespaces: ['other'] });
    await rig.pool('small', { addresses: ['192.0.2.110'] });
    await rig.pool('limited', { addresses: ['192.0.2.120-192.0.2.125'], maxAddressesPerNamespace: 1 });
    await rig.pod('web', '10.8.0.1', { app: 'web' });
    await rig.pod('slow', '10.8.0.2', { app: 'slow' });
    await setReady('False');
    await rig.start();
    for (const pool of ['small', 'limited']) {
      await apply(pool, from(pool), {});
      await rig.waitFor(pool, 'Accepted', 'True Accepted');
    }
  });
  after(() => rig.close());

  it('has its remedy in the condition Ready, and that remedy works', async () => {
    for (const { name, service, server } of mistakes()) await apply(name, service, server);
    for (const { name, reason } of mistakes())
      await untilReady(name, ({ message }) => message.endsWith(`\nFix: ${lookUpReason(reason).remedy}`));
    for (const { name, service, server, repair } of mistakes())
      await (typeof repair === 'function'
        ? repair()
        : apply(name, { ...service, ...repair[0] }, { ...server, ...repair[1] }));
    for (const { name } of mistakes()) await untilReady(name, ({ reason }) => reason === 'Ready');
  });

  it('is only advice if the ports of a persistent group are served separately', async () => {
    const service = { ...twoPorts, portGrouping: 'Together', persistence: {} };
    await apply('apart', service, { ports: [secure, { ...secure, name: 'plain' }] });
    await untilReady('apart', ({ reason }) => reason === 'Ready');
    await rig.waitFor('apart', 'Warnings', 'True FieldIgnored');
  });
});

// Which servers and which addresses a Gateway gets, where a cluster has more than pods and more than IPv4.
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { endpointSliceType, gatewayType, tcpRouteType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import type { Raw } from '../cluster-rig.ts';
import { GatewayRig, withGatewayApi } from './gateway-rig.ts';

const tcp = (name: string, port: number) => ({ name, port, protocol: 'TCP' });
const to = (name: string, weight = 1) => ({ name, port: 8080, weight });
const key = (name: string) => `networking.lvs-operator.io/${name}`;

onEveryServer(
  'the servers of a Gateway',
  (environment) => {
    let rig: GatewayRig;
    before(async () => {
      rig = new GatewayRig(environment);
      await rig.open();
      await rig.service('web', ['10.8.1.1']);
    });
    after(() => rig.close());

    const untilBackends = (gateway: string, ...wanted: readonly string[]) =>
      time.until(`${gateway} has ${wanted.join()}`, async () => {
        await rig.director('a');
        return (await rig.backends(gateway)).join() === wanted.join();
      });

    it('a share that leads to addresses which no AddressPool allows is refused, until one does', async () => {
      await rig.serviceWithoutPods('legacy', ['198.51.100.7']);
      await rig.gateway('static', [tcp('main', 80)]);
      await rig.route('TCP', 'static', [{ name: 'static' }], [to('web', 3), to('legacy')]);
      await untilBackends('static', 'tcp-80 legacy-8080 1', 'tcp-80 refused 1', 'tcp-80 web-8080 3 10.8.1.1');
      await rig.waitForRoute('TCP', 'static', 'ResolvedRefs', 'False EndpointsRefused');
      assert.match(
        JSON.stringify(await rig.read(tcpRouteType, 'static')),
        /198\.51\.100\.7 lies in no realServerCIDRs.*Its connections are rejected/,
      );
      await rig.pool('legacy', { realServerCIDRs: ['198.51.100.0/24'] });
      await untilBackends('static', 'tcp-80 legacy-8080 1 198.51.100.7', 'tcp-80 web-8080 3 10.8.1.1');
      await rig.waitForRoute('TCP', 'static', 'ResolvedRefs', 'True ResolvedRefs');
    });

    it('a share is not refused while the pods of an EndpointSlice are not known yet', async () => {
      await rig.service('early', ['10.8.7.1']);
      const targetRef = { kind: 'Pod', namespace: rig.namespace, name: 'early-2', uid: 'later' };
      await rig.client.mergePatch(
        endpointSliceType,
        { name: 'early-x', namespace: rig.namespace },
        { endpoints: [{ addresses: ['10.8.7.2'], targetRef }] },
      );
      await rig.gateway('early', [tcp('main', 80)]);
      await rig.route('TCP', 'early', [{ name: 'early' }], [to('web'), to('early')]);
      await untilBackends('early', 'tcp-80 early-8080 1', 'tcp-80 web-8080 1 10.8.1.1');
      await rig.settled();
      assert.deepEqual(await rig.backends('early'), ['tcp-80 early-8080 1', 'tcp-80 web-8080 1 10.8.1.1']);
    });

    it('a route that changes to servers which may not be used leaves the old ones', async () => {
      await rig.serviceWithoutPods('forbidden', ['203.0.113.7']);
      await rig.gateway('moving', [tcp('main', 80)]);
      await rig.route('TCP', 'moving', [{ name: 'moving' }], [to('web')]);
      await untilBackends('moving', 'tcp-80 web-8080 1 10.8.1.1');
      await rig.route('TCP', 'moving', [{ name: 'moving' }], [to('forbidden')]);
      await untilBackends('moving', 'tcp-80 forbidden-8080 1');
    });

    it('a share that leads to pods of the other address family is refused', async () => {
      await rig.service('six', ['2001:db8:8::1']);
      await rig.gateway('four', [tcp('main', 80)]);
      await rig.route('TCP', 'four', [{ name: 'four' }], [to('web'), to('six')]);
      await untilBackends('four', 'tcp-80 refused 1', 'tcp-80 six-8080 1', 'tcp-80 web-8080 1 10.8.1.1');
      await rig.waitForRoute('TCP', 'four', 'ResolvedRefs', 'False AddressFamilyMismatch');
    });

    const addresses = async (gateway: string): Promise<string> => {
      const { addresses: told = [] } = (await rig.read(gatewayType, gateway)) as { addresses?: Raw[] };
      return told.map(({ value }) => (String(value).includes(':') ? 'IPv6' : 'IPv4')).join();
    };

    it('a Gateway has an address of each family that its AddressPool has', async () => {
      await rig.pool('six', { addresses: ['2001:db8:1::10-2001:db8:1::99'] });
      await rig.pool('both', { addresses: ['192.0.2.200-192.0.2.220', '2001:db8:2::/120'] });
      const of = (pool: string, more: Raw = {}) => ({
        annotations: { [key('address-pool')]: environment.clusterName(pool), ...more },
      });
      await rig.gateway('only-six', [tcp('main', 80)], {}, of('six'));
      await rig.gateway('both', [tcp('main', 80)], {}, of('both'));
      await rig.gateway('chosen', [tcp('main', 80)], {}, of('both', { [key('address-families')]: 'IPv6' }));
      const entries = { addresses: [{ value: '192.0.2.210' }, {}] };
      await rig.gateway('one-named', [tcp('main', 80)], entries, of('both'));
      const told = { 'only-six': 'IPv6', both: 'IPv4,IPv6', chosen: 'IPv6', 'one-named': 'IPv4,IPv6' };
      for (const [name, families] of Object.entries(told)) {
        await rig.waitForGateway(name, 'Programmed', 'True Programmed');
        assert.equal(await addresses(name), families, name);
      }
      const families = { [key('address-families')]: 'IPv4, ipv6' };
      await rig.gateway('misspelt', [tcp('main', 80)], {}, of('both', families));
      await time.until('it is refused', async () =>
        /annotation networking\.lvs-operator\.io\/address-families/.test(
          JSON.stringify(await rig.read(gatewayType, 'misspelt')),
        ),
      );
    });

    it('a Gateway gets its IPv6 address when the default AddressPool does, and keeps it', async () => {
      await rig.gateway('growing', [tcp('main', 80)]);
      await rig.waitForGateway('growing', 'Programmed', 'True Programmed');
      assert.equal(await addresses('growing'), 'IPv4');
      const ranges = ['192.0.2.10-192.0.2.99', '2001:db8:3::/120'];
      await rig.pool('public', { addresses: ranges, default: true });
      await time.until('it has both', async () => {
        await rig.director('a');
        return (await addresses('growing')) === 'IPv4,IPv6';
      });
      await rig.pool('public', { addresses: ranges.slice(0, 1), default: true });
      await rig.settled();
      assert.equal(await addresses('growing'), 'IPv4,IPv6');
    });
  },
  withGatewayApi,
);

/** What the controller makes of Services and Gateways on the address of a node. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { addressPoolType, gatewayType, nodeType, serviceType, virtualServiceType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { GatewayRig, withGatewayApi } from '../gateways/gateway-rig.ts';

const key = (name: string) => `networking.lvs-operator.io/${name}`;
const own = '192.0.2.1';
const toOwnPods = { method: 'NAT', sourceNAT: false };

onEveryServer(
  "a node's address",
  (environment) => {
    it('serves Services and Gateways, and follows its pool', async (test) => {
      const rig = new GatewayRig(environment);
      await rig.open({ hasSwitches: true });
      test.after(() => rig.close());
      const setNodeAddress = (address: string) =>
        rig.client.mergePatch(
          nodeType,
          { name: environment.clusterName('a') },
          { status: { addresses: [{ type: 'InternalIP', address }] } },
          { subresource: 'status' },
        );
      const setPool = (address: string, ports = [80, 443]) =>
        rig.pool('own', { keepReleasedSeconds: 300, addresses: [address], announce: { node: { ports } } });
      await setNodeAddress(own);
      await setPool(own);
      const inPool = { [key('address-pool')]: environment.clusterName('own') };
      const service = (name: string, annotations: object) =>
        rig.make(
          serviceType,
          name,
          {
            type: 'LoadBalancer',
            loadBalancerClass: key('lvs'),
            externalTrafficPolicy: 'Local',
            ports: [{ port: 443, protocol: 'TCP' }],
          },
          { annotations },
        );
      const expect = async (what: string, read: () => Promise<unknown>, expected: unknown) => {
        let seen;
        await time
          .until(what, async () => {
            await rig.report();
            return JSON.stringify((seen = await read())) === JSON.stringify(expected);
          })
          .catch(() => assert.deepEqual(seen, expected, what));
      };
      const ingressOf = (name: string) => async () =>
        (await rig.read(serviceType, name))['loadBalancer']?.ingress?.map(
          ({ ip, ipMode }) => `${ip} ${ipMode}`,
        ) ?? [];
      const forwardingOf = (name: string) => async () => {
        const { method, sourceNAT } = (await rig.get(virtualServiceType, name))?.['spec'].forwarding ?? {};
        return { method, sourceNAT };
      };

      await service('first', inPool);
      await expect('Local has ipMode Proxy', ingressOf('first'), [`${own} Proxy`]);
      await expect('Local is NAT', forwardingOf('first'), toOwnPods);

      const gateway = (method: string | undefined, annotations: object = inPool) =>
        rig.gateway(
          'site',
          [{ name: 'http', port: 80, protocol: 'HTTP' }],
          {},
          { annotations: { ...annotations, [key('forwarding')]: method } },
        );
      const says = (pattern: RegExp) => async () =>
        pattern.test(JSON.stringify(await rig.read(gatewayType, 'site')));
      await gateway(undefined);
      await expect('the advice is NAT', says(/forwarding: NAT it has the client/), true);
      await gateway('DR');
      await expect('a Gateway cannot have DR', says(/must be NAT/), true);
      await gateway('NAT');
      await rig.waitForGateway('site', 'Programmed', 'True Programmed');
      assert.deepEqual((await rig.read(gatewayType, 'site'))['addresses'], [
        { type: 'IPAddress', value: own },
      ]);
      await expect('the Gateway has NAT', forwardingOf('site.gateway'), toOwnPods);

      await service('second', inPool);
      await rig.waitFor('second', 'Accepted', 'False Conflicted');
      await rig.remove(serviceType, 'first');
      await expect('the next Service gets the port', ingressOf('second'), [`${own} Proxy`]);

      await setNodeAddress('192.0.2.2');
      await setPool('192.0.2.2');
      await expect('it follows the node to its new address', ingressOf('second'), ['192.0.2.2 Proxy']);

      await setNodeAddress('192.0.2.3');
      await rig.waitFor('second', 'Accepted', 'False AddressNotOfNode');
      await rig.settled();
      assert.deepEqual(await ingressOf('second')(), ['192.0.2.2 Proxy']);
      await setPool('192.0.2.7');
      await expect('it ends although the next address is of no node', ingressOf('second'), []);
      await setNodeAddress('192.0.2.2');
      await setPool('192.0.2.2');
      await expect('it returns with its address', ingressOf('second'), ['192.0.2.2 Proxy']);
      await setPool('192.0.2.2', [80]);
      await expect('it ends with its port', ingressOf('second'), []);
      await rig.waitFor('second', 'Accepted', 'False PortNotInPool');
      await setPool('192.0.2.2');
      await expect('it returns with its port', ingressOf('second'), ['192.0.2.2 Proxy']);

      await rig.remove(addressPoolType, environment.clusterName('own'));
      await expect('the address is not kept', ingressOf('second'), []);

      await service('second', { note: 'moved' });
      await expect('Local on a VIP is DR', async () => (await forwardingOf('second')()).method, 'DR');
      await expect('and has ipMode VIP', ingressOf('second'), ['192.0.2.10 VIP']);
      await gateway('NAT', {});
      await expect(
        'a Gateway on a VIP cannot have NAT',
        says(/no AddressPool with announce.node gives/),
        true,
      );
    });
  },
  withGatewayApi,
);

// A Gateway that serves goes on while something around it changes or is missing for a moment.
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { gatewayClassType, gatewayType, serviceType, virtualServiceType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { sleep, time } from '../../lib/kube/own-time.ts';
import type { Raw } from '../cluster-rig.ts';
import { controllerName, GatewayRig, withGatewayApi } from './gateway-rig.ts';

const tcp = (name: string, port: number) => ({ name, port, protocol: 'TCP' });
const to = (name: string, more: Raw = {}) => ({ name, port: 8080, ...more });

onEveryServer(
  'a Gateway that serves',
  (environment) => {
    let rig: GatewayRig;
    let other: string;
    before(async () => {
      rig = new GatewayRig(environment);
      other = await environment.openNamespace('other');
      await rig.open();
      await rig.service('web', ['10.8.1.1']);
      await rig.service('far', ['10.8.2.1'], { namespace: other });
    });
    after(() => rig.close());

    const untilBackends = (gateway: string, ...wanted: readonly string[]) =>
      time.until(`${gateway} has ${wanted.join()}`, async () => {
        await rig.director('a');
        return (await rig.backends(gateway)).join() === wanted.join();
      });

    it('keeps its servers and the statuses of its routes while its GatewayClass does not exist', async () => {
      const className = environment.clusterName('short');
      await rig.make(gatewayClassType, className, { controllerName });
      await rig.gateway('classless', [tcp('main', 80)], { gatewayClassName: className });
      await rig.route('TCP', 'classless', [{ name: 'classless' }], [to('web')]);
      await rig.waitForGateway('classless', 'Programmed', 'True Programmed');
      await untilBackends('classless', 'tcp-80 web-8080 1 10.8.1.1');
      await rig.remove(gatewayClassType, className);
      await rig.settled();
      assert.deepEqual(await rig.routeCondition('TCP', 'classless', 'Accepted'), ['True Accepted']);
      await rig.restart();
      await rig.settled();
      assert.deepEqual(await rig.backends('classless'), ['tcp-80 web-8080 1 10.8.1.1']);
      await rig.make(gatewayClassType, className, { controllerName });
      await rig.route('TCP', 'classless', [{ name: 'classless' }], [to('web'), to('nobody')]);
      await untilBackends('classless', 'tcp-80 refused 1', 'tcp-80 web-8080 1 10.8.1.1');
    });

    it('keeps its pods when a Service names its ports anew and the EndpointSlices do not have the names yet', async () => {
      await rig.service('renamed', ['10.8.5.1']);
      await rig.gateway('renaming', [tcp('main', 80)]);
      await rig.route('TCP', 'renaming', [{ name: 'renaming' }], [to('web'), to('renamed')]);
      const served = ['tcp-80 renamed-8080 1 10.8.5.1', 'tcp-80 web-8080 1 10.8.1.1'];
      await untilBackends('renaming', ...served);
      const ports = [
        { name: 'new', port: 8080, targetPort: 3000 },
        { name: 'another', port: 8081, targetPort: 3001 },
      ];
      await rig.make(serviceType, 'renamed', { selector: { app: 'renamed' }, ports });
      await rig.settled();
      assert.deepEqual(await rig.backends('renaming'), served);
    });

    if (!environment.isReal)
      it('keeps pods of other namespaces while the API server does not know the Gateway API for a moment', async () => {
        const kind = 'TCPRoute';
        await rig.grant('far', { kind, namespace: rig.namespace }, { name: 'far' }, { namespace: other });
        await rig.gateway('starting', [tcp('main', 80)]);
        await rig.route('TCP', 'starting', [{ name: 'starting' }], [to('far', { namespace: other })]);
        const served = `tcp-80 ${other}.far-8080 1 10.8.2.1`;
        await untilBackends('starting', served);
        const { faults } = environment.inProcess ?? assert.fail();
        const answer = { do: 'answer', code: 404, reason: 'NotFound' } as const;
        const absence = faults.add({ group: gatewayType.group }, answer);
        for (const resource of ['gateways', 'tcproutes', 'referencegrants', 'gatewayclasses'])
          for (const watch of faults.watches({ resource })) watch.end();
        await sleep(3000);
        // The controller has to look at the Gateway.
        const place = { name: 'starting.gateway', namespace: rig.namespace };
        await rig.client.mergePatch(virtualServiceType, place, { spec: { scheduler: 'sh' } }, {});
        await sleep(3000);
        assert.deepEqual(await rig.backends('starting'), [served]);
        absence.remove();
      });

    it('has its address again when it is deleted and made again at once', async () => {
      const addresses = [{ value: '192.0.2.77' }];
      await rig.gateway('again', [tcp('main', 80)], { addresses });
      await rig.waitForGateway('again', 'Programmed', 'True Programmed');
      await rig.remove(gatewayType, 'again');
      await rig.gateway('again', [tcp('main', 80)], { addresses });
      await rig.waitForGateway('again', 'Programmed', 'True Programmed');
    });

    it('loses no address and no port to another one, and shares its address within the namespace', async () => {
      await rig.pool('shared', {
        addresses: ['192.0.2.150-192.0.2.160'],
        namespaces: [rig.namespace, other],
      });
      const spec = { addresses: [{ value: '192.0.2.150' }] };
      await rig.gateway('first', [tcp('main', 80)], spec);
      await rig.waitForGateway('first', 'Programmed', 'True Programmed');
      await rig.gateway('stranger', [tcp('main', 81)], spec, { namespace: other });
      await rig.gateway('same-port', [tcp('main', 80)], spec);
      await rig.gateway('other-port', [tcp('main', 81)], spec);
      await rig.waitForGateway('other-port', 'Programmed', 'True Programmed');
      await rig.waitForGateway('same-port', 'Programmed', 'False AddressNotUsable');
      await time.until('the stranger is refused', async () =>
        /192\.0\.2\.150 belongs to namespace/.test(
          JSON.stringify(await rig.read(gatewayType, 'stranger', { namespace: other })),
        ),
      );
      await rig.waitForGateway('first', 'Programmed', 'True Programmed');
    });

    it('counts a route at listeners in conflict, since only its own author can mend them', async () => {
      await rig.gateway('conflict', [tcp('main', 443), { name: 'tls', port: 443, protocol: 'TLS' }]);
      await rig.route('TCP', 'conflict', [{ name: 'conflict' }], [to('web')]);
      await rig.waitForRoute('TCP', 'conflict', 'Accepted', 'True Accepted');
      await time.until(
        'it is counted',
        async () => (await rig.listener('conflict', 'main')).attachedRoutes === 1,
      );
      assert.deepEqual(await rig.backends('conflict'), []);
    });
  },
  withGatewayApi,
);

// A cluster that gets the Gateway API later, and controllers that die between two writes.
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { gatewayClassType, gatewayType, virtualServiceType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { controllerName, GatewayRig, withGatewayApi } from './gateway-rig.ts';

onEveryServer(
  'Gateways',
  (environment) => {
    let rig: GatewayRig;
    before(async () => {
      rig = new GatewayRig(environment);
      await rig.pool('public', { addresses: ['192.0.2.10-192.0.2.99'], default: true });
      await rig.director('a');
      await rig.service('web', ['10.8.1.1']);
      await rig.service('other', ['10.8.2.1']);
    });
    after(() => rig.close());

    if (!environment.isReal)
      it('are served as soon as the cluster has the API, and until then nothing else suffers', async (context) => {
        const answer = { do: 'answer', code: 404, reason: 'NotFound' } as const;
        const absence = environment.inProcess?.faults.add({ group: gatewayType.group }, answer);
        context.after(() => absence?.remove());
        const { logger } = await rig.start();
        await rig.virtualService('plain');
        await rig.waitFor('plain', 'AddressAssigned', 'True Assigned');
        const about = () => logger.lines.filter((line) => /Gateway|no such kind/.test(line));
        await time.until('it notices', async () => Promise.resolve(about().length > 0));
        assert.deepEqual(about(), [
          'info the cluster has no Gateway API; Gateways are served once its CRDs are installed',
        ]);
        // On a starved machine, a watch can also fail for another reason, and is retried.
        assert.doesNotMatch(logger.reasons.join('\n'), /injected/);
        absence?.remove();
        await rig.make(gatewayClassType, rig.className, { controllerName });
        await rig.gateway('late', [{ name: 'main', port: 80, protocol: 'TCP' }]);
        await rig.waitForGateway('late', 'Programmed', 'True Programmed');
        await rig.close();
      });

    it('are the same whatever write a controller dies at', async () => {
      await rig.make(gatewayClassType, rig.className, { controllerName });
      for (let number = 1; number <= 6; number++) {
        const name = `killed-${number}`;
        const listeners = [{ name: 'main', port: 80, protocol: 'TCP' }];
        await rig.gateway(name, listeners);
        const backends = ['web', 'other', 'nobody'].map((backend) => ({ name: backend, port: 8080 }));
        await rig.route('TCP', name, [{ name }], backends);
        let writes = 0;
        const dying = await rig.start({
          onWrite: ({ path }) => {
            if (path.includes(name) && ++writes >= number) throw new Error('killed');
          },
        });
        await time.until('it dies', async () => Promise.resolve(writes >= number));
        await dying.kill();
        await rig.start();
        await rig.waitForGateway(name, 'Programmed', 'True Programmed');
        await rig.waitForRoute('TCP', name, 'ResolvedRefs', 'False BackendNotFound');
        const wanted = ['tcp-80 other-8080 1 10.8.2.1', 'tcp-80 refused 1', 'tcp-80 web-8080 1 10.8.1.1'];
        await time.until('all are there', async () => (await rig.backends(name)).join() === wanted.join());
        assert.ok(await rig.get(virtualServiceType, `${name}.gateway`));
        await rig.close();
      }
    });

    it('are served by one of two controllers, without a fight', async () => {
      await rig.start();
      await rig.start();
      await rig.gateway('two', [{ name: 'main', port: 80, protocol: 'TCP' }]);
      await rig.waitForGateway('two', 'Programmed', 'True Programmed');
      await rig.assertAtRest();
    });
  },
  withGatewayApi,
);

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { httpRouteType, makeQuotas } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { GatewayRig, withGatewayApi } from './gateway-rig.ts';

const list = <Item>(length: number, make: (index: number) => Item) =>
  Array.from({ length }, (_, index) => make(index));

onEveryServer(
  'a Gateway that namespaces share',
  (environment) => {
    it('rejects an edit of an older route that makes the hosts of others inherit too much', async (test) => {
      const rig = new GatewayRig(environment);
      const other = { namespace: await environment.openNamespace('other') };
      await rig.open({ hasSwitches: true });
      test.after(() => rig.close());
      const allowedRoutes = { namespaces: { from: 'All' } };
      await rig.gateway('site', [{ name: 'http', port: 80, protocol: 'HTTP', allowedRoutes }]);
      const parents = [{ name: 'site', namespace: rig.namespace }];
      const waitForOld = (reason: string) =>
        time.until(`the old route is ${reason}`, async () => {
          const { status } = await rig.client.get(httpRouteType, { ...other, name: 'old' });
          return JSON.stringify(status ?? {}).includes(`"reason":"${reason}"`);
        });
      await rig.httpRoute('old', parents, { hostnames: ['old.example.org'], rules: [{}] }, other);
      await waitForOld('Accepted');
      for (let part = 0; part < 12; part++) {
        const hostnames = list(16, (host) => `shop${part}-${host}.example.org`);
        const rules = [{ matches: [{ path: { value: '/api' } }] }];
        await rig.httpRoute(`shops-${part}`, parents, { hostnames, rules });
      }
      const allAreAccepted = async () => {
        for (let part = 0; part < 12; part++)
          await rig.waitForRoute('HTTP', `shops-${part}`, 'Accepted', 'True Accepted');
      };
      await allAreAccepted();

      // 192 hosts would inherit 120 paths.
      const rules = list(2, (rule) => ({
        matches: list(60, (index) => ({ path: { value: `/${rule}/${index}` } })),
      }));
      await rig.httpRoute('old', parents, { rules }, other);
      await waitForOld('LimitExceeded');
      await allAreAccepted();
    });

    it('counts the routes of all Gateways, and gives freed room to another Gateway', async (test) => {
      const rig = new GatewayRig(environment);
      const quotas = makeQuotas((name) => ({ 'namespace.conditions': 100, 'total.conditions': 250 })[name]);
      await rig.open({ hasSwitches: true, quotas });
      test.after(() => rig.close());
      // Three of these fit into the total, and not a fourth.
      const add = async (name: string, wanted: string) => {
        await rig.gateway(name, [{ name: 'http', port: 80, protocol: 'HTTP' }]);
        const rules = list(2, (rule) => ({
          matches: list(40, (index) => ({ headers: [{ name, value: `${rule}-${index}` }] })),
        }));
        await rig.httpRoute(name, [{ name }], { rules });
        await rig.waitForRoute('HTTP', name, 'Accepted', wanted);
      };
      const waitForAttached = (name: string, count: number) =>
        time.until(
          `${name} has ${count} routes`,
          async () => (await rig.listener(name, 'http')).attachedRoutes === count,
        );
      for (const name of ['g1', 'g2', 'g3']) await add(name, 'True Accepted');
      await add('g4', 'False LimitExceeded');
      assert.match(JSON.stringify(await rig.read(httpRouteType, 'g4')), /raise the quota total\.conditions/);
      await rig.remove(httpRouteType, 'g2');
      await rig.waitForRoute('HTTP', 'g4', 'Accepted', 'True Accepted');
      await waitForAttached('g4', 1);

      // More listeners make the oldest route too large. The newer ones stay.
      const hostnames = list(16, (host) => `h${host}.example.org`);
      const matches = list(64, (index) => ({ path: { value: `/${index}` } }));
      await rig.httpRoute('g1', [{ name: 'g1' }], { hostnames, rules: [{ matches }] });
      await rig.settled();
      await rig.gateway(
        'g1',
        list(20, (index) => ({
          name: index === 0 ? 'http' : `l${index}`,
          port: 80 + index,
          protocol: 'HTTP',
        })),
      );
      await rig.waitForRoute('HTTP', 'g1', 'Accepted', 'False LimitExceeded');
      await waitForAttached('g1', 0);
      await rig.settled();
      for (const name of ['g3', 'g4'])
        assert.deepEqual(await rig.routeCondition('HTTP', name, 'Accepted'), ['True Accepted']);
    });
  },
  withGatewayApi,
);

import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { gatewayType, listenerSetType, virtualServiceType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { GatewayRig, withGatewayApi } from './gateway-rig.ts';

const http = (port: number) => ({ name: `http-${port}`, port, protocol: 'HTTP' });
const vip = '192.0.2.50';

onEveryServer(
  'Programmed of a Gateway with L7 listeners',
  (environment) => {
    let rig: GatewayRig;
    before(async () => {
      rig = new GatewayRig(environment);
      await rig.open({ hasSwitches: true });
    });
    after(() => rig.close());

    const listen = (...ports: readonly number[]) =>
      rig.gateway('site', ports.map(http), { addresses: [{ value: vip }] });
    /** What a director reports while `up` of two pods pass its check on each port. */
    const checks = (up: number, ...ports: readonly number[]) => ({
      failingServices: ports.map((port) => ({
        object: `VirtualService ${rig.namespace}/site.gateway`,
        service: `TCP ${vip}:${port}`,
        reason: up === 0 ? 'NoneUp' : 'Degraded',
        up,
        total: 2,
      })),
    });
    const untilWaitingFor = (port: number, report = {}) =>
      time.until(`it waits for port ${port}`, async () => {
        await rig.report(report);
        const { conditions = [] } = await rig.read(gatewayType, 'site');
        const programmed = conditions.find(({ type }) => type === 'Programmed');
        return programmed?.message === `Waiting for the L7 switch to accept connections on port ${port}.`;
      });
    const untilServersAre = (reason: string, report = {}) =>
      time.until(`the servers are ${reason}`, async () => {
        await rig.report(report);
        const { conditions } = await rig.read(virtualServiceType, 'site.gateway');
        return conditions.find(({ type }) => type === 'RealServersAvailable').reason === reason;
      });
    const programmed = () => rig.conditionOf(gatewayType, 'site', 'Programmed');

    it('waits until a pod of the L7 switch is listed and passes the check', async () => {
      rig.switchPod = 'Unlisted';
      await listen(80);
      await untilWaitingFor(80);
      await rig.report(checks(0, 80));
      rig.switchPod = 'Ready';
      await untilServersAre('NoneUp', checks(0, 80));
      assert.equal(await programmed(), 'False Pending');
      await rig.waitForGateway('site', 'Programmed', 'True Programmed', checks(1, 80));
    });

    it('waits for a new listener, and the old one stays Programmed meanwhile', async () => {
      await rig.report(checks(0, 81));
      await listen(80, 81);
      await untilWaitingFor(81, checks(0, 81));
      assert.equal((await rig.listener('site', 'http-80'))['Programmed'], 'True Programmed');
      assert.equal((await rig.listener('site', 'http-81'))['Programmed'], 'False Pending');
      await rig.waitForGateway('site', 'Programmed', 'True Programmed', checks(0));
    });

    it('stays through a new director whose checks fail, a route without pods and a new leader', async () => {
      const conditions = async () => (await rig.read(gatewayType, 'site'))['conditions'];
      const first = await conditions();
      await rig.director('b', checks(0, 80, 81));
      await untilServersAre('NoneUp');
      await rig.restart({ hasSwitches: true });
      await rig.service('empty', []);
      await rig.httpRoute('site', [{ name: 'site' }], {
        rules: [{ backendRefs: [{ name: 'empty', port: 8080 }] }],
      });
      await time.until(
        'it has the route',
        async () => (await rig.listener('site', 'http-80')).attachedRoutes === 1,
      );
      assert.deepEqual(await conditions(), first);
    });

    it('ends when no director reaches an L7 switch on any port', async () => {
      await rig.waitForGateway('site', 'Programmed', 'False NoResources', checks(0, 80, 81));
      await rig.waitForGateway('site', 'Programmed', 'True Programmed', checks(0, 81));
      assert.equal((await rig.listener('site', 'http-81'))['Programmed'], 'False NoResources');
    });

    it('stays through a new leader for the port of a ListenerSet too', async () => {
      const allowedListeners = { namespaces: { from: 'Same' } };
      await rig.gateway('site', [http(80)], { addresses: [{ value: vip }], allowedListeners });
      await rig.director('b', checks(0));
      await rig.make(listenerSetType, 'more', { parentRef: { name: 'site' }, listeners: [http(82)] });
      const ofSet = () => rig.conditionOf(listenerSetType, 'more', 'Programmed');
      const untilSetIs = (wanted: string, report: object) =>
        time.until(`the ListenerSet is ${wanted}`, async () => {
          await rig.report(report);
          await rig.director('b', report);
          return (await ofSet()) === wanted;
        });
      await untilSetIs('True Programmed', checks(0));
      await untilSetIs('False NoResources', checks(0, 82));
      await rig.restart({ hasSwitches: true });
      await rig.settled(3000);
      assert.equal(await ofSet(), 'False NoResources');
    });
  },
  withGatewayApi,
);

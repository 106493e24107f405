import { fork } from 'node:child_process';
import { once } from 'node:events';
import { it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  directorType,
  endpointSliceType,
  gatewayClassType,
  gatewayType,
  nodeType,
  podType,
  realServerSliceType,
  realServerType,
  serviceType,
  tcpRouteType,
  virtualAddressType,
  virtualServiceType,
} from '#cluster';
import { Environment } from '../apiserver/environment.ts';
import { controllerName, GatewayRig, withGatewayApi } from '../unit/controller/gateways/gateway-rig.ts';
import { until } from '../support/until.ts';
import { nameOf, serverOf, Soak, vipOf } from './soak.ts';

const loadBalancer = {
  type: 'LoadBalancer',
  loadBalancerClass: 'networking.lvs-operator.io/lvs',
  ports: [{ port: 80 }],
};
const written = [virtualServiceType, realServerType, realServerSliceType, virtualAddressType, directorType];

it('a controller has not grown after a day of names that never return', { timeout: 3_600_000 }, async (t) => {
  const server = new Environment('in-process', withGatewayApi);
  await server.open();
  const rig = new GatewayRig(server);
  const soak = new Soak();
  await rig.pool('public', {
    addresses: ['198.18.0.0/24', '198.18.101.0-198.18.199.255'],
    default: true,
    realServerCIDRs: ['10.77.0.0/16'],
  });
  await rig.make(gatewayClassType, rig.className, { controllerName });
  const child = fork('test/long/soak-controller.ts', [server.kubeconfigFile, server.namespace], {
    env: soak.env,
    execArgv: [],
  });
  t.after(async () => {
    child.kill();
    soak.close();
    await server.close();
  });
  await once(child, 'message');
  const nodes = new Set<string>();
  /** Directors keep reporting, because an address is free only once they have let go of it. */
  const reportUntil = (what: string, condition: () => Promise<boolean>) =>
    until(
      what,
      async () => {
        for (const node of nodes) await rig.director(node);
        return condition();
      },
      { timeoutMs: 300_000 },
    );
  const subject = {
    pid: child.pid,
    add: async (round: number) => {
      const name = nameOf(round);
      nodes.add(name);
      await rig.pod(name, serverOf(round, 0), { app: name });
      await rig.virtualService(name, {
        addresses: [{ ip: vipOf(round, 0) }],
        weightPolicy: { type: 'InFlight' },
      });
      await rig.realServer(name, name);
      await rig.virtualService(`${name}-outside`, { addresses: [{ ip: `203.0.113.${round}` }] });
      await rig.put(serviceType, `${name}-lb`, loadBalancer);
      await rig.serviceWithoutPods(`${name}-sql`, [serverOf(round, 1)]);
      await rig.gateway(name, [{ name: 'sql', port: 5432, protocol: 'TCP' }]);
      await rig.route('TCP', name, [{ name }], [{ name: `${name}-sql`, port: 8080 }]);
      await reportUntil('it is ready', async () => (await rig.condition(name, 'Ready')) === 'True Ready');
    },
    remove: async (round: number) => {
      const name = nameOf(round);
      const types = [
        tcpRouteType,
        gatewayType,
        serviceType,
        endpointSliceType,
        virtualServiceType,
        realServerType,
        podType,
      ];
      for (const type of types)
        for (const { metadata } of await list(type))
          if (metadata.name.startsWith(name) && metadata.ownerReferences === undefined)
            await rig.remove(type, metadata.name);
      nodes.delete(name);
      await rig.remove(nodeType, server.clusterName(name));
      await reportUntil('its address is free', async () => (await rig.holders(vipOf(round, 0))).length === 0);
    },
    scrape: async () => {
      child.send('');
      return String((await once(child, 'message'))[0]);
    },
    measureState: async () => {
      for (let second = 0; second < 10; second++)
        await reportUntil('directors report', () => sleep(1000, true));
      return Object.fromEntries(
        await Promise.all(written.map(async (type) => [type.kind, (await list(type)).length])),
      );
    },
  };
  const list = async (type) => (await rig.client.listPage(type, {}, { limit: 5000 })).items;
  await soak.run(subject);
});

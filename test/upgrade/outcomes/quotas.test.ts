import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { gatewayType, httpRouteType, serviceType, switchServiceLabels } from '#cluster';
import { withGatewayApi } from '../../unit/controller/gateways/gateway-rig.ts';
import { sleep } from '../../kernel/director-eyes.ts';
import { backendRef, gatewayRoute } from '../../kernel/switch-objects.ts';
import { LabCluster } from '../../lab/cluster.ts';
import { productFile } from '../../lab/director-process.ts';
import { askRaw, request } from '../../lab/http-client.ts';
import { LabSwitch } from '../../lab/switch-process.ts';
import { compareOutcomes } from './compare-outcomes.ts';
import { layOutHosts, startAll } from './hosts.ts';
import { startSwitch } from './switch-site.ts';

compareOutcomes('routes of two Gateways', {
  right: { served: 40 },
  setUp: async (program, context) => {
    const { network, sockets } = await layOutHosts(context);
    const cluster = await LabCluster.start(network.director, withGatewayApi);
    context.after(() => cluster.close());
    const ports = { outer: 10_080, inner: 10_081 };
    for (const [name, targetPort] of Object.entries(ports)) {
      const listeners = [{ name: 'http', port: 80, protocol: 'HTTP' }];
      await cluster.objects.create(gatewayType, name, { spec: { gatewayClassName: 'lvs', listeners } });
      const annotations = { 'networking.lvs-operator.io/gateway': `default/${name}` };
      await cluster.objects.create(serviceType, `gateway-${name}`, {
        metadata: { name: `gateway-${name}`, namespace: 'default', labels: switchServiceLabels, annotations },
        spec: { ports: [{ name: 'http-80', port: 80, targetPort }] },
      });
    }
    const hosts = Array.from({ length: 20 }, (_, index) => `api-${index}.example.org`);
    const parentRefs = Object.keys(ports).map((name) => ({ name }));
    for (const host of hosts) {
      const rules = Array.from({ length: 8 }, (_, index) => ({
        matches: [{ headers: [{ name: 'x-customer', value: `${host}-${index}` }] }],
        filters: [{ type: 'RequestRedirect', requestRedirect: { scheme: 'https' } }],
      }));
      await cluster.objects.create(httpRouteType, host, { spec: { parentRefs, hostnames: [host], rules } });
    }
    const lvsSwitch = new LabSwitch(network.director, undefined, [
      '--kubeconfig',
      cluster.kubeconfig,
      '--namespace',
      'default',
    ]);
    const vip = network.director.uplink.ip4;
    const observe = async () => {
      const answers = Object.values(ports).flatMap((port) =>
        hosts.map((host) =>
          askRaw(sockets, network.client, { vip, port }, request('/', host, `x-customer: ${host}-0`)),
        ),
      );
      return { served: (await Promise.all(answers)).filter(({ status }) => status === 302).length };
    };
    return { processes: await startAll(program, lvsSwitch), observe };
  },
});

/** The limits that the chart beside this program gives to a switch with 2,500 connections. */
function renderLimits(program: string): string[] {
  const values = '--set=image.repository=lvs,switch.enabled=true,switch.maxConnections=2500';
  const chart = join(program, '../../charts/lvs-operator');
  const text = execFileSync(process.env['LVS_HELM'] ?? '', [
    'template',
    chart,
    '--namespace=lvs-system',
    values,
    '--show-only=templates/switch.yaml',
  ]);
  return text.toString().match(/--max-connections(?:-per-client)?=\d+/g) ?? [];
}

compareOutcomes('many connections of one client', {
  right: { accepted: 2250 },
  setUp: async (program, context) => {
    const route = gatewayRoute('web', 'site', [{ backendRefs: [backendRef('app')] }]);
    const { processes, connect } = await startSwitch(program, context, [route], renderLimits(program));
    processes[0].flags = renderLimits(productFile);
    const observe = async () => {
      const held = [];
      while (held.length < 2300)
        held.push(
          ...(await Promise.allSettled(Array.from({ length: 100 }, connect))).map(({ value }) =>
            value?.resume(),
          ),
        );
      await sleep(1000);
      const accepted = held.filter((socket) => socket?.readable).length;
      for (const socket of held) socket?.destroy();
      return { accepted };
    };
    return { processes, observe };
  },
});

compareOutcomes('many open requests of one backend', {
  right: { isAnyRefused: true, neighbour: 401 },
  setUp: async (program, context) => {
    const routes = ['app', 'login'].map((name) =>
      gatewayRoute(name, 'site', [{ backendRefs: [backendRef(name)] }], [`${name}.org`]),
    );
    const { processes, connect, ask } = await startSwitch(program, context, routes, [
      '--max-connections=500',
    ]);
    const observe = async () => {
      const held = await Promise.all(Array.from({ length: 490 }, connect));
      let isAnyRefused = false;
      for (const socket of held)
        socket
          .on('data', (bytes) => (isAnyRefused ||= bytes.includes(' 503 ')))
          .write(request('POST /', 'app.org', 'Content-Length: 0'));
      await sleep(2000);
      const { status: neighbour } = await ask('login.org', '/');
      for (const socket of held) socket.destroy();
      return { isAnyRefused, neighbour };
    };
    return { processes, observe };
  },
});

import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import {
  gatewayClassType,
  ingressClassType,
  ingressType,
  listenerSetType,
  nodeType,
  tcpRouteType,
} from '#cluster';
import type { Overview } from '#overview';
import { onRealServer } from '../../../apiserver/environment.ts';
import { runCommand } from '../../cli/run-command.ts';
import { GatewayRig, withGatewayApi } from '../../controller/gateways/gateway-rig.ts';
import { switchPod } from '../../controller/gateways/switch-pods.ts';
import { time } from '../../lib/kube/own-time.ts';
import { classSpec, ofNginx, pathTo, ruleFor } from '../../l7/switch/ingress-objects.ts';
import { startKubelet } from './fake-kubelet.ts';

const to = (name: string) => ({ name, port: 8080 });

onRealServer(
  'Gateways in status and inspect',
  (environment) => {
    const { namespace } = environment;
    let rig: GatewayRig;
    before(async () => {
      rig = new GatewayRig(environment);
      await rig.service('web', ['10.8.1.1', '10.8.1.2']);
      await rig.service('empty', []);
      await rig.open({ hasSwitches: true, hasIngresses: true });
    });
    after(() => rig.close());

    const run = (line: string, liveSeconds = 0) =>
      runCommand([...line.split(' '), '-n', namespace, `--live-timeout=${liveSeconds}`], {
        KUBECONFIG: environment.kubeconfigFile,
      });
    /** @param expected the state of the Gateway, then `SEVERITY KIND REASON` of each of its problems */
    async function untilShown(name: string, ...expected: readonly string[]): Promise<string> {
      let last = '';
      await time.until(
        expected.join(),
        async () => {
          await rig.report();
          last = (await run('status -o json')).stdout;
          const { services, problems } = JSON.parse(last) as Overview;
          const own = problems.filter(({ service }) => service?.name === name);
          const { state } = services.find(({ object }) => object.name === name) ?? {};
          last = JSON.stringify(own) + state;
          const told = own.map(({ severity, object, reason }) => `${severity} ${object?.kind} ${reason}`);
          return [state, ...told].join() === expected.join();
        },
        { seen: () => last },
      );
      return last;
    }

    for (const [kind, protocol] of [
      ['HTTPRoute', 'HTTP'],
      ['GRPCRoute', 'HTTP'],
      ['TLSRoute', 'TLS'],
      ['TCPRoute', 'TCP'],
    ] as const)
      it(`names the ${kind} and its Service without pods, once`, async () => {
        const name = kind.toLowerCase();
        const tls = protocol === 'TLS' ? { tls: { mode: 'Passthrough' } } : {};
        const route = (...backendRefs: readonly object[]) =>
          rig.make({ ...tcpRouteType, kind, plural: `${name}s` }, name, {
            parentRefs: [{ name }],
            ...(protocol === 'TLS' && { hostnames: ['a.example.org'] }),
            rules: [{ backendRefs }],
          });
        await rig.gateway(name, [{ name: 'main', port: 80, protocol, ...tls }]);
        await route(to('empty'));
        assert.match(
          await untilShown(name, 'NotReady', `error ${kind} NoReadyPods`),
          /\/empty has no ready pod/,
        );
        for (const subject of ['gateway', name]) {
          const { stdout, code } = await run(`inspect ${subject}/${name}`);
          assert.match(stdout, /NOT READY[^]*ERROR +NoReadyPods[^]*\/empty:8080 +0\/0/);
          assert.equal(code, 1);
        }
        await rig.waitForGateway(name, 'Programmed', 'True Programmed');
        await route(to('missing'));
        await untilShown(name, 'NotReady', `error ${kind} BackendNotFound`);
        await route(to('web'), to('empty'));
        await untilShown(name, 'Degraded', `warning ${kind} NoReadyPods`);
        await route(to('web'), { ...to('empty'), weight: 0 });
        await untilShown(name, 'Ready');
      });

    it('keeps a Gateway Degraded while another route serves', async () => {
      const rules = ['web', 'empty'].map((name) => ({
        matches: [{ path: { type: 'PathPrefix', value: `/${name}` } }],
        backendRefs: [to(name)],
      }));
      await rig.httpRoute('shop', [{ name: 'httproute' }], { hostnames: ['shop.example.org'], rules });
      await untilShown('httproute', 'Degraded', 'error HTTPRoute NoReadyPods');
    });

    it('warns of a route that gets no clients, but not of one that loses a single listener', async () => {
      const listeners = ['cafe', 'tea'].map((name) => ({
        name,
        port: 80,
        protocol: 'HTTP',
        hostname: `${name}.example.org`,
      }));
      const rules = [{ backendRefs: [to('web')] }];
      await rig.gateway('drinks', listeners);
      for (const name of ['cafe', 'tea']) await rig.httpRoute(name, [{ name: 'drinks' }], { rules });
      assert.match(
        await untilShown('drinks', 'Degraded', 'warning HTTPRoute Shadowed'),
        /no clients of listener tea: the older HTTPRoute \S+\/cafe has them/,
      );
      await rig.httpRoute('cafe', [{ name: 'drinks' }], { hostnames: ['cafe.example.org'], rules });
      await untilShown('drinks', 'Ready');
    });

    it('shows the pods of backends, and labels those of the L7 switch', async () => {
      const { stdout } = await run('inspect gateway/httproute');
      assert.match(stdout, /L7 switches +1 of 1 get new connections/);
      assert.match(stdout, /\/web:8080 +2\/2\n +web-1 10\.8\.1\.1, web-2 10\.8\.1\.2\n/);
      assert.match(stdout, /10\.8\.9\.1 +Serving.*\n +L7 switch pod lvs-switch-1/);
      assert.match((await run('inspect httproute/shpo')).stderr, /Did you mean httproute\/shop\?/);
    });

    it('asks the L7 switches for their share of 5xx responses, also of a named port', async (context) => {
      const commands: string[] = [];
      const kubelet = await startKubelet((exec) => {
        const responses = { total: 200, serverErrors: 50, seconds: 60 };
        const backendResponses = { [`Service ${namespace}/web:8080`]: { ...responses, serverErrors: 1 } };
        commands.push(`${exec.pod} ${exec.command.join(' ')}`);
        exec.print(
          `${JSON.stringify({ schemaVersion: 1, listeners: [{ name: '', responses, backendResponses }] })}\n`,
        );
        exec.exit();
      });
      context.after(() => kubelet.close());
      const node = { name: environment.clusterName('a') };
      const status = {
        addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
        daemonEndpoints: { kubeletEndpoint: { Port: kubelet.port } },
      };
      await rig.client.mergePatch(nodeType, node, { status }, { subresource: 'status' });
      await rig.client.transport.request({
        method: 'POST',
        path: `/api/v1/namespaces/${namespace}/pods/${switchPod.name}/binding`,
        body: { metadata: { name: switchPod.name }, target: node },
        timeoutMs: 120_000,
      });
      assert.match(
        (await run('inspect gateway/httproute', 120)).stdout,
        /HTTP +25% 5xx of 200 responses in 60s/,
      );
      assert.match((await run('inspect httproute/shop', 120)).stdout, /\/web:8080 +2\/2 +200 +1%/);
      const command = `lvs-operator stats --state-dir=/var/lib/lvs-operator/switch --detail=director -- ${namespace}/httproute`;
      assert.deepEqual([...new Set(commands)], [`${switchPod.name} ${command}`]);

      const ingressClassName = environment.clusterName('named');
      const backend = { service: { name: 'web', port: { name: 'main' } } };
      await rig.make(ingressClassType, ingressClassName, classSpec(namespace, 'drinks'));
      await rig.make(ingressType, 'named', {
        ingressClassName,
        rules: [ruleFor('tea.example.org', { ...pathTo('/named', 'web'), backend })],
      });
      for (const subject of ['ingress/named', 'gateway/drinks'])
        assert.match((await run(`inspect ${subject}`, 120)).stdout, /\/web:main +2\/2 +200 +1%/);
      await rig.client.delete(ingressType, { namespace, name: 'named' });
    });

    it('shows an Ingress like a route, and forgets a problem that has ended', async () => {
      const apply = (service: string, nginx = {}) =>
        rig.make(
          ingressType,
          'wiki',
          {
            ingressClassName: rig.className,
            rules: [
              ruleFor('wiki.example.org', {
                ...pathTo('/', service),
                backend: { service: { name: service, port: { number: 8080 } } },
              }),
            ],
          },
          { annotations: { note: 'edited', ...ofNginx(nginx) } },
        );
      await rig.make(ingressClassType, rig.className, classSpec(namespace, 'entry'));
      await rig.gateway('entry', [{ name: 'http', port: 80, protocol: 'HTTP' }]);
      await apply('missing');
      await untilShown('entry', 'Degraded', 'warning Ingress BackendNotFound');
      await apply('web', { 'server-snippet': 'x' });
      await untilShown('entry', 'NotReady', 'error Ingress IngressClosed');
      assert.match((await run('status')).stdout, /ERROR IngressClosed\n +- Ingress \S+\/wiki: /);
      assert.equal((await run('inspect ingress/wiki')).code, 1);
      await apply('web');
      await untilShown('entry', 'Ready');
      const { stdout, code } = await run('inspect ing/wiki');
      assert.match(
        stdout,
        /wiki: Ready[^]*wiki\.example\.org[^]*Gateway \S+\/entry +Ready[^]*\/web:8080 +2\/2/,
      );
      assert.equal(code, 0);
    });

    it('shows a ListenerSet with its listeners, and counts its routes to the Gateway', async () => {
      const listener = (name: string) => ({ name, port: 80, protocol: 'HTTP', hostname: `${name}.org` });
      const apply = (...names: readonly string[]) =>
        rig.make(listenerSetType, 'team', { parentRef: { name: 'shared' }, listeners: names.map(listener) });
      await rig.gateway('shared', [listener('own')], { allowedListeners: { namespaces: { from: 'Same' } } });
      await apply('own', 'team');
      await rig.httpRoute('team', [{ kind: 'ListenerSet', name: 'team' }], {
        rules: [{ backendRefs: [to('web')] }],
      });
      await untilShown('shared', 'Degraded', 'warning ListenerSet HostnameConflict');
      assert.match(
        (await run('inspect listenerset/team')).stdout,
        /team: Degraded[^]*Attached to +Gateway \S+\/shared[^]*own\.org +NOT READY[^]*HTTPRoute \S+\/team /,
      );
      await apply('team');
      await untilShown('shared', 'Ready');
      assert.match(
        (await run('inspect gateway/shared')).stdout,
        /\/team\/team +80\/HTTP[^]*HTTPRoute \S+\/team /,
      );
      assert.match((await run('inspect httproute/team')).stdout, /ATTACHED TO.*\nGateway \S+\/shared /);
    });

    it('says once that no L7 switch is ready, or that it is not enabled', async () => {
      rig.switchPod = 'NotReady';
      await untilShown('grpcroute', 'NotReady', 'error Gateway NoResources');
      await rig.restart();
      await rig.waitForRoute('GRPC', 'grpcroute', 'Accepted', 'False UnsupportedProtocol');
      assert.match(
        await untilShown('grpcroute', 'NotReady', 'error Gateway ListenersNotValid'),
        /switch\.enabled/,
      );
    });

    it('names our class for a wrong one, and helm upgrade if we have none', async () => {
      await rig.gateway('lost', [{ name: 'sql', port: 5432, protocol: 'TCP' }], {
        gatewayClassName: 'wrong',
      });
      const untilLost = () => untilShown('lost', 'Unknown', 'warning Gateway ClassNotFound');
      assert.match(await untilLost(), /Set gatewayClassName to/);
      await rig.remove(gatewayClassType, rig.className);
      assert.match(await untilLost(), /helm upgrade/);
    });
  },
  withGatewayApi,
);

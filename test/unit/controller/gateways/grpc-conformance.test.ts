// What the conformance tests of the Gateway API for GRPCRoute ask of statuses, under their names, and who has a host name.
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { gatewayType, grpcRouteType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { GatewayRig, withGatewayApi } from './gateway-rig.ts';

const http = (name: string, more = {}) => ({ name, port: 80, protocol: 'HTTP', ...more });
const to = (name: string) => ({ name, port: 8080 });
const service = 'gateway_api_conformance.echo_basic.grpcecho.GrpcEcho';

onEveryServer(
  'GRPCRoutes in a cluster with switches',
  (environment) => {
    let rig: GatewayRig;
    before(async () => {
      rig = new GatewayRig(environment);
      await rig.open({ hasSwitches: true });
      for (const [index, name] of ['v1', 'v2', 'v3'].entries()) await rig.service(name, [`10.8.${index}.1`]);
      await rig.gateway('same-namespace', [http('http')]);
      await rig.waitForGateway('same-namespace', 'Programmed', 'True Programmed');
    });
    after(() => rig.close());

    const method = (name: string, backend: string) => ({
      matches: [{ method: { service, method: name } }],
      backendRefs: [to(backend)],
    });
    for (const [name, rules] of [
      ['GRPCExactMethodMatching', [method('Echo', 'v1'), method('EchoTwo', 'v2')]],
      ['GRPCRouteNamedRule', [{ name: 'named-rule', ...method('Echo', 'v1') }, method('EchoTwo', 'v2')]],
      [
        'GRPCRouteHeaderMatching',
        [{ matches: [{ headers: [{ name: 'version', value: 'one' }] }], backendRefs: [to('v1')] }],
      ],
      [
        'GRPCRouteWeight',
        [{ backendRefs: [70, 30, 0].map((weight, at) => ({ ...to(`v${at + 1}`), weight })) }],
      ],
    ] as const)
      it(name, async () => {
        const route = name.toLowerCase();
        await rig.grpcRoute(route, [{ name: 'same-namespace' }], { rules });
        await rig.waitForRoute('GRPC', route, 'Accepted', 'True Accepted');
        await rig.waitForRoute('GRPC', route, 'ResolvedRefs', 'True ResolvedRefs');
      });

    it('GRPCRouteListenerHostnameMatching', async () => {
      const hostnames = ['bar.com', 'foo.bar.com', '*.bar.com', '*.foo.com'];
      await rig.gateway(
        'hostnames',
        hostnames.map((hostname, index) => http(`listener-${index + 1}`, { hostname })),
      );
      const parents = (...listeners: readonly number[]) =>
        listeners.map((number) => ({ name: 'hostnames', sectionName: `listener-${number}` }));
      await rig.grpcRoute('backend-v1', parents(1), { rules: [{ backendRefs: [to('v1')] }] });
      await rig.grpcRoute('backend-v3', parents(3, 4), { rules: [{ backendRefs: [to('v3')] }] });
      await rig.waitForRoute('GRPC', 'backend-v1', 'Accepted', 'True Accepted');
      await rig.waitForRoute('GRPC', 'backend-v3', 'Accepted', 'True Accepted,True Accepted');
      const attached = async () =>
        Promise.all(
          [1, 2, 3, 4].map(
            async (number) => (await rig.listener('hostnames', `listener-${number}`)).attachedRoutes,
          ),
        );
      await time.until('each listener has its route', async () => (await attached()).join() === '1,0,1,1');
    });

    it('an HTTPRoute and a GRPCRoute share a host name', async () => {
      await rig.gateway('shared', [http('http')]);
      const parents = [{ name: 'shared' }];
      const rules = [{ backendRefs: [to('v1')] }];
      await rig.httpRoute('first', parents, { hostnames: ['*.example.org'], rules });
      await rig.grpcRoute('second', parents, { hostnames: ['api.example.org'], rules });
      await rig.waitForRoute('GRPC', 'second', 'Accepted', 'True Accepted');
      await rig.waitForRoute('HTTP', 'first', 'Accepted', 'True Accepted');
      await time.until('both count', async () => (await rig.listener('shared', 'http')).attachedRoutes === 2);
    });

    it('a rule with an unsupported regular expression is refused in words', async () => {
      const byPattern = { matches: [{ method: { type: 'RegularExpression', service: '(?!shop).*' } }] };
      await rig.grpcRoute('pattern', [{ name: 'same-namespace' }], { rules: [byPattern] });
      await rig.waitForRoute('GRPC', 'pattern', 'Accepted', 'False UnsupportedValue');
      assert.match(JSON.stringify(await rig.read(grpcRouteType, 'pattern')), /there is no lookaround/);
    });

    it('a listener can take GRPCRoutes alone', async () => {
      const kinds = [{ kind: 'GRPCRoute' }];
      await rig.gateway('calls', [http('http', { allowedRoutes: { kinds } })]);
      const parents = [{ name: 'calls' }];
      const rules = [{ backendRefs: [to('v1')] }];
      await rig.grpcRoute('call', parents, { rules });
      await rig.httpRoute('page', parents, { rules });
      await rig.waitForRoute('GRPC', 'call', 'Accepted', 'True Accepted');
      await rig.waitForRoute('HTTP', 'page', 'Accepted', 'False NotAllowedByListeners');
      await time.until('it says so', async () => {
        const { supportedKinds } = await rig.listener('calls', 'http');
        return (
          JSON.stringify(supportedKinds) === JSON.stringify([{ group: gatewayType.group, kind: 'GRPCRoute' }])
        );
      });
    });
  },
  withGatewayApi,
);

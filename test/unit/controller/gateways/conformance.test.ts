// The scenarios of the conformance tests of the Gateway API, under their names. The packets are in the kernel tests.
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { gatewayClassType, gatewayType, referenceGrantType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { GatewayRig, controllerName, withGatewayApi } from './gateway-rig.ts';

const group = gatewayType.group;

onEveryServer(
  'a cluster with the Gateway API',
  (environment) => {
    let rig: GatewayRig;
    let web: string;
    before(async () => {
      rig = new GatewayRig(environment);
      web = await environment.openNamespace('web');
      await rig.open();
      await rig.service('one', ['10.8.1.1', '10.8.1.2']);
      await rig.service('two', ['10.8.2.1']);
      await rig.service('dns', ['10.8.3.1'], { protocol: 'UDP' });
      await rig.service('far', ['10.8.4.1'], { namespace: web });
      await rig.service('far-dns', ['10.8.5.1'], { namespace: web, protocol: 'UDP' });
    });
    after(() => rig.close());

    it('GatewayClassObservedGenerationBump', async () => {
      const { className } = rig;
      const isAccepted = () => rig.conditionOf(gatewayClassType, className, 'Accepted');
      await time.until('it is accepted', async () => (await isAccepted()) === 'True Accepted');
      const { metadata } = await rig.make(gatewayClassType, className, {
        controllerName,
        description: 'new',
      });
      assert.equal(metadata['generation'], 2);
      await time.until('it is accepted again', async () => (await isAccepted()) === 'True Accepted');
      const { supportedFeatures } = await rig.read(gatewayClassType, className);
      assert.deepEqual(supportedFeatures, [
        { name: 'Gateway' },
        { name: 'GatewayAddressEmpty' },
        { name: 'GatewayStaticAddresses' },
        { name: 'ReferenceGrant' },
        { name: 'TCPRoute' },
        { name: 'UDPRoute' },
      ]);
    });

    it('GatewayInvalidParametersRef', async () => {
      const parametersRef = { group: 'invalid.io', kind: 'InvalidParameters', name: 'invalid' };
      await rig.gateway('invalid-parameters', [{ name: 'http', port: 80, protocol: 'HTTP' }], {
        infrastructure: { parametersRef },
      });
      await rig.waitForGateway('invalid-parameters', 'Accepted', 'False InvalidParameters');
    });

    for (const protocol of ['TCP', 'UDP'] as const) {
      const kind = `${protocol}Route`;
      const [first, far] = protocol === 'TCP' ? ['one', 'far'] : ['dns', 'far-dns'];
      const name = (text: string) => `${protocol.toLowerCase()}-${text}`;
      const listener = (section: string, port: number, allowedRoutes = {}) => ({
        name: section,
        port,
        protocol,
        allowedRoutes: { kinds: [{ kind }], ...allowedRoutes },
      });
      const to = (service: string, more = {}) => ({ name: service, port: 8080, ...more });

      it(`${kind}InvalidBackendRefNonexistent`, async () => {
        const gateway = name('nonexistent');
        await rig.gateway(gateway, [listener('main', 9300)]);
        await rig.route(protocol, gateway, [{ name: gateway, sectionName: 'main' }], [to('nobody')]);
        await rig.waitForRoute(protocol, gateway, 'ResolvedRefs', 'False BackendNotFound');
        await rig.waitForRoute(protocol, gateway, 'Accepted', 'True Accepted');
        await rig.waitForGateway(gateway, 'Programmed', 'True Programmed');
      });

      it(`${kind}InvalidCrossNamespaceBackendRef`, async () => {
        const gateway = name('cross-namespace');
        await rig.gateway(gateway, [listener('main', 9321)]);
        await rig.route(
          protocol,
          gateway,
          [{ name: gateway, sectionName: 'main' }],
          [to(far, { namespace: web })],
        );
        await rig.waitForRoute(protocol, gateway, 'ResolvedRefs', 'False RefNotPermitted');
        await rig.waitForRoute(protocol, gateway, 'Accepted', 'True Accepted');
        assert.deepEqual(await rig.backends(gateway), []);
      });

      it(`${kind}${protocol === 'TCP' ? 'InvalidNonTCPListener' : 'NotAllowedByListeners'}`, async () => {
        const gateway = name('other-protocol');
        const other = protocol === 'TCP' ? 'HTTP' : 'TLS';
        await rig.gateway(gateway, [{ name: 'other', port: 5300, protocol: other }]);
        await rig.route(protocol, gateway, [{ name: gateway, sectionName: 'other' }], [to(first)]);
        await rig.waitForRoute(protocol, gateway, 'Accepted', 'False NotAllowedByListeners');
        await rig.waitForGateway(gateway, 'Accepted', 'False ListenersNotValid');
        const { attachedRoutes, Accepted } = await rig.listener(gateway, 'other');
        assert.deepEqual([attachedRoutes, Accepted], [0, 'False UnsupportedProtocol']);
      });

      it(`${kind}MultipleRoutesAttachment`, async () => {
        const gateway = name('multiple');
        const parents = [{ name: gateway, sectionName: 'main' }];
        await rig.gateway(gateway, [listener('main', 9310, { namespaces: { from: 'Same' } })]);
        // Written in one second, so the name decides.
        await rig.route(protocol, name('newer'), parents, [to('nobody')]);
        await rig.route(protocol, name('a-older'), parents, [to(first)]);
        for (const route of [name('a-older'), name('newer')])
          await rig.waitForRoute(protocol, route, 'Accepted', 'True Accepted');
        await time.until(
          'both are attached',
          async () => (await rig.listener(gateway, 'main')).attachedRoutes === 2,
        );
        const { supportedKinds, Accepted } = await rig.listener(gateway, 'main');
        assert.deepEqual([supportedKinds, Accepted], [[{ group, kind }], 'True Accepted']);
      });

      it(
        protocol === 'TCP' ? 'TCPRouteParentRefAttachAll' : 'UDPRouteParentRefAttachAllListeners',
        async () => {
          const gateway = name('all');
          const ports = [9310, 9311, 9312, 9313];
          await rig.gateway(
            gateway,
            ports.map((port) => listener(`l-${port}`, port)),
          );
          await rig.route(protocol, gateway, [{ name: gateway }], [to(first)]);
          await rig.waitForRoute(protocol, gateway, 'Accepted', 'True Accepted');
          const ips = first === 'one' ? '10.8.1.1 10.8.1.2' : '10.8.3.1';
          await time.until('each port has the pods', async () => {
            const found = await rig.backends(gateway);
            const wanted = ports.map((port) => `${name(String(port))} ${first}-8080 1 ${ips}`);
            return found.join() === wanted.join();
          });
        },
      );

      it(`${kind}ParentRefPortAndSectionName`, async () => {
        const gateway = name('sections');
        await rig.gateway(gateway, [listener('one', 9300), listener('two', 9301), listener('three', 9302)]);
        const parents = {
          'by-port': { port: 9300 },
          'by-section': { sectionName: 'two' },
          'by-both': { sectionName: 'three', port: 9302 },
          'by-neither': { sectionName: 'one', port: 9302 },
        };
        for (const [route, parent] of Object.entries(parents))
          await rig.route(protocol, name(route), [{ name: gateway, ...parent }], [to(first)]);
        for (const route of Object.keys(parents))
          await rig.waitForRoute(
            protocol,
            name(route),
            'Accepted',
            route === 'by-neither' ? 'False NoMatchingParent' : 'True Accepted',
          );
        await rig.waitForGateway(gateway, 'Programmed', 'True Programmed');
        for (const section of ['one', 'two', 'three'])
          assert.equal((await rig.listener(gateway, section)).attachedRoutes, 1);
      });

      it(`${kind}ReferenceGrant`, async () => {
        const gateway = name('granted');
        await rig.grant(gateway, { kind, namespace: rig.namespace }, { name: far }, { namespace: web });
        await rig.gateway(gateway, [listener('main', 9320)]);
        await rig.route(protocol, gateway, [{ name: gateway }], [to(far, { namespace: web })]);
        await rig.waitForRoute(protocol, gateway, 'ResolvedRefs', 'True ResolvedRefs');
        const ip = protocol === 'TCP' ? '10.8.4.1' : '10.8.5.1';
        const told = `${name('9320')} ${web}.${far}-8080 1 ${ip}`;
        await time.until('the pod serves', async () => (await rig.backends(gateway)).join() === told);
        const { metadata } = await rig.client.get(referenceGrantType, { name: gateway, namespace: web });
        await rig.client.delete(referenceGrantType, { name: gateway, namespace: web }, String(metadata.uid));
        await rig.waitForRoute(protocol, gateway, 'ResolvedRefs', 'False RefNotPermitted');
        await time.until('the pod is gone', async () => (await rig.backends(gateway)).length === 0);
      });

      it(`${kind}WeightedRouting`, async () => {
        const gateway = name('weighted');
        await rig.gateway(gateway, [listener('main', 9330)]);
        const other = protocol === 'TCP' ? 'two' : 'nobody';
        const backends = [to(first, { weight: 70 }), to(other, { weight: 30 }), to('none', { weight: 0 })];
        await rig.route(protocol, gateway, [{ name: gateway }], backends);
        const port = name('9330');
        const wanted =
          protocol === 'TCP'
            ? [`${port} one-8080 70 10.8.1.1 10.8.1.2`, `${port} two-8080 30 10.8.2.1`]
            : [`${port} dns-8080 70 10.8.3.1`, `${port} refused 30`];
        await time.until(
          'all have their weight',
          async () => (await rig.backends(gateway)).join() === wanted.join(),
        );
      });
    }
  },
  withGatewayApi,
);

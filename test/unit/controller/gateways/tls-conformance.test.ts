// What the conformance tests of the Gateway API for TLSRoute ask of statuses, under their names. The test is the switches.
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { gatewayClassType, gatewayType, virtualServiceType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { GatewayRig, withGatewayApi } from './gateway-rig.ts';

const group = gatewayType.group;
const tlsRoute = { group, kind: 'TLSRoute' };
const passthrough = (name: string, more = {}) => ({
  name,
  port: 443,
  protocol: 'TLS',
  tls: { mode: 'Passthrough' },
  ...more,
});
const terminate = (name: string, more = {}) => ({
  ...passthrough(name, more),
  tls: { mode: 'Terminate', certificateRefs: [{ name: 'certificate' }] },
});
const to = (name: string, more = {}) => ({ name, port: 8080, ...more });

onEveryServer(
  'TLS listeners',
  (environment) => {
    let rig: GatewayRig;
    let web: string;
    before(async () => {
      rig = new GatewayRig(environment);
      web = await environment.openNamespace('web');
      await rig.open({ hasSwitches: true });
      await rig.service('one', ['10.8.1.1']);
      await rig.service('far', ['10.8.4.1'], { namespace: web });
      await rig.certificates({ [`${rig.namespace}/certificate`]: '' });
      await rig.gateway('all', [passthrough('tls')]);
    });
    after(() => rig.close());

    const attached = async (gateway: string, listener: string) =>
      (await rig.listener(gateway, listener)).attachedRoutes;

    it('TLSRouteSimpleSameNamespace', async () => {
      await rig.gateway('simple', [
        passthrough('https', { hostname: '*.example.com', allowedRoutes: { kinds: [{ kind: 'TLSRoute' }] } }),
      ]);
      await rig.tlsRoute('simple', [{ name: 'simple' }], ['abc.example.com'], to('one'));
      await rig.waitForRoute('TLS', 'simple', 'Accepted', 'True Accepted');
      await rig.waitForRoute('TLS', 'simple', 'ResolvedRefs', 'True ResolvedRefs');
      await rig.waitForGateway('simple', 'Programmed', 'True Programmed');
      await time.until('it is attached', async () => (await attached('simple', 'https')) === 1);
    });

    it('TLSRouteHostnameIntersection and TLSRouteInvalidNoMatchingListenerHostname', async () => {
      await rig.gateway('exact', [passthrough('tls', { hostname: 'abc.example.com' })]);
      await rig.tlsRoute('wider', [{ name: 'exact' }], ['*.example.com'], to('one'));
      await rig.waitForRoute('TLS', 'wider', 'Accepted', 'True Accepted');
      await rig.tlsRoute('mismatch', [{ name: 'exact' }], ['www.nomatch.com', '*.nomatch.com'], to('one'));
      await rig.waitForRoute('TLS', 'mismatch', 'Accepted', 'False NoMatchingListenerHostname');
      await time.until('one is attached', async () => (await attached('exact', 'tls')) === 1);
    });

    it('TLSRouteInvalidBackendRefNonexistent and TLSRouteInvalidBackendRefUnknownKind', async () => {
      await rig.tlsRoute('nonexistent', [{ name: 'all' }], ['a.example.com'], to('nobody'));
      await rig.waitForRoute('TLS', 'nonexistent', 'ResolvedRefs', 'False BackendNotFound');
      await rig.waitForRoute('TLS', 'nonexistent', 'Accepted', 'True Accepted');
      const ref = to('one', { group: 'unknownkind.example.com', kind: 'NonExistent' });
      await rig.tlsRoute('unknown-kind', [{ name: 'all' }], ['b.example.com'], ref);
      await rig.waitForRoute('TLS', 'unknown-kind', 'ResolvedRefs', 'False InvalidKind');
      await rig.waitForRoute('TLS', 'unknown-kind', 'Accepted', 'True Accepted');
    });

    it('TLSRouteInvalidNoMatchingListener', async () => {
      await rig.gateway('http-only', [{ name: 'http', port: 80, protocol: 'HTTP' }]);
      await rig.gateway('https-only', [{ ...terminate('https'), protocol: 'HTTPS' }]);
      const route = (name: string, parent: object) =>
        rig.tlsRoute(name, [{ ...parent }], ['tls.example.com'], to('one'));
      await route('at-http', { name: 'http-only' });
      await route('at-https', { name: 'https-only' });
      await route('no-section', { name: 'all', sectionName: 'nonexistent-listener' });
      await rig.waitForRoute('TLS', 'at-http', 'Accepted', 'False NotAllowedByListeners');
      await rig.waitForRoute('TLS', 'at-https', 'Accepted', 'False NotAllowedByListeners');
      await rig.waitForRoute('TLS', 'no-section', 'Accepted', 'False NoMatchingParent');
      assert.equal(await attached('http-only', 'http'), 0);
    });

    it('TLSRouteInvalidReferenceGrant', async () => {
      const from = { kind: 'TLSRoute', namespace: rig.namespace };
      await rig.grant('wrong-kind', { ...from, kind: 'Gateway' }, { name: 'far' }, { namespace: web });
      await rig.grant('wrong-name', from, { name: 'not-the-service' }, { namespace: web });
      await rig.tlsRoute('cross', [{ name: 'all' }], ['c.example.com'], to('far', { namespace: web }));
      await rig.waitForRoute('TLS', 'cross', 'ResolvedRefs', 'False RefNotPermitted');
      await rig.grant('far', from, { name: 'far' }, { namespace: web });
      await rig.waitForRoute('TLS', 'cross', 'ResolvedRefs', 'True ResolvedRefs');
    });

    it('TLSRouteListenerPassthroughSupportedKinds and TLSRouteListenerTerminateSupportedKinds', async () => {
      const kinds = { allowedRoutes: { kinds: [{ kind: 'TCPRoute' }, { kind: 'TLSRoute' }] } };
      await rig.gateway('kinds', [passthrough('both', kinds), terminate('terminate', { port: 8443 })]);
      await rig.waitForGateway('kinds', 'Programmed', 'True Programmed');
      const both = await rig.listener('kinds', 'both');
      assert.deepEqual(
        [both['ResolvedRefs'], both['supportedKinds']],
        ['False InvalidRouteKinds', [tlsRoute]],
      );
      const ending = await rig.listener('kinds', 'terminate');
      assert.deepEqual([ending['Accepted'], ending['supportedKinds']], ['True Accepted', [tlsRoute]]);
    });

    it('TLSRouteMixedTerminationSameNamespace and TLSRouteTerminateSimpleSameNamespace', async () => {
      await rig.gateway('mixed', [
        terminate('tls-terminate', { hostname: 'tls.example.com' }),
        passthrough('tls-passthrough', { hostname: 'abc.example.com' }),
        { ...terminate('https'), protocol: 'HTTPS' },
      ]);
      await rig.tlsRoute('ending', [{ name: 'mixed' }], ['tls.example.com'], to('one'));
      await rig.tlsRoute('passing', [{ name: 'mixed' }], ['abc.example.com'], to('one'));
      await rig.waitForGateway('mixed', 'Programmed', 'True Programmed');
      for (const name of ['tls-terminate', 'tls-passthrough']) {
        await time.until('it has one route', async () => (await attached('mixed', name)) === 1);
        assert.equal((await rig.listener('mixed', name))['Accepted'], 'True Accepted');
      }
      const object = { namespace: rig.namespace, name: 'mixed.gateway' };
      const { spec } = await rig.client.get(virtualServiceType, object);
      assert.equal((spec as { readonly ports: readonly unknown[] }).ports.length, 1);
    });

    it('one host name belongs to one of TLS and HTTPS, and HTTP has ports of its own', async () => {
      await rig.gateway('conflicts', [
        passthrough('tls', { hostname: 'a.example.org' }),
        { ...terminate('https', { hostname: 'a.example.org' }), protocol: 'HTTPS' },
        passthrough('beside', { port: 80 }),
        { name: 'http', port: 80, protocol: 'HTTP' },
      ]);
      const told = async (name: string) => (await rig.listener('conflicts', name))['Conflicted'];
      await time.until('it is judged', async () => (await told('tls')) === 'True HostnameConflict');
      assert.equal(await told('https'), 'True HostnameConflict');
      assert.equal(await told('beside'), 'True ProtocolConflict');
    });

    // TLSRouteListenerTerminateNotSupported and TLSRouteListenerMixedTerminationNotSupported ask nothing of such a class.
    it('the class says so', async () => {
      const features = async () =>
        JSON.stringify((await rig.read(gatewayClassType, rig.className))['supportedFeatures'] ?? []);
      await time.until('it names TLSRoute', async () => (await features()).includes('"TLSRouteModeMixed"'));
      assert.match(await features(), /"TLSRouteModeTerminate"/);
    });
  },
  withGatewayApi,
);

// What the conformance tests do not ask: mistakes, neighbours, policies, and who may use which Service.
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import {
  balancingPolicyType,
  endpointSliceType,
  gatewayClassType,
  gatewayType,
  realServerType,
  serviceType,
  tcpRouteType,
  virtualServiceType,
} from '#cluster';
import { kstatus } from '../../../chart/kstatus.ts';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import type { Raw } from '../cluster-rig.ts';
import { controllerName, GatewayRig, withGatewayApi } from './gateway-rig.ts';

const group = balancingPolicyType.group;
const tcp = (name: string, port: number, more: Raw = {}) => ({ name, port, protocol: 'TCP', ...more });
const to = (name: string, more: Raw = {}) => ({ name, port: 8080, ...more });

onEveryServer(
  'a Gateway',
  (environment) => {
    let rig: GatewayRig;
    let other: string;
    before(async () => {
      rig = new GatewayRig(environment);
      other = await environment.openNamespace('other', { team: 'db' });
      await rig.open();
      await rig.service('web', ['10.8.1.1']);
      await rig.service('far', ['10.8.2.1'], { namespace: other });
    });
    after(() => rig.close());

    const specOf = async (name: string): Promise<Raw> =>
      ((await rig.get(virtualServiceType, `${name}.gateway`))?.['spec'] ?? {}) as Raw;

    it('gets an address, which stands in its status when a director serves it', async () => {
      await rig.gateway('first', [tcp('main', 80)]);
      await rig.waitForGateway('first', 'Programmed', 'True Programmed');
      const { addresses } = await rig.read(gatewayType, 'first');
      assert.match(JSON.stringify(addresses), /^\[\{"type":"IPAddress","value":"192\.0\.2\.\d+"\}\]$/);
      assert.ok((await rig.events('first', 'Gateway')).includes('AddressAssigned'));
    });

    it('is ready for tools that wait when it serves, and not before', async () => {
      const told = async () =>
        kstatus((await rig.get(gatewayType, 'waited')) as Parameters<typeof kstatus>[0]);
      await rig.gateway('waited', [tcp('main', 80)], { addresses: [{ value: '203.0.113.9' }] });
      await time.until('it has failed', async () => (await told()) === 'Failed');
      // No director reports for the time being.
      await rig.gateway('waited', [tcp('main', 80)]);
      await time.until('it is in progress', async () => (await told()) === 'InProgress');
      await rig.waitForGateway('waited', 'Programmed', 'True Programmed');
      assert.equal(await told(), 'Current');
    });

    it('serves the listeners that are right beside those that are in conflict', async () => {
      await rig.gateway('conflicts', [
        tcp('a', 80),
        tcp('b', 80),
        { name: 'c', port: 443, protocol: 'TLS' },
        tcp('d', 443),
        tcp('e', 53),
        { name: 'f', port: 53, protocol: 'UDP' },
      ]);
      await rig.waitForGateway('conflicts', 'Accepted', 'True ListenersNotValid');
      await rig.waitForGateway('conflicts', 'Programmed', 'True Programmed');
      const told = async (name: string) => {
        const { Accepted, Conflicted, Programmed } = await rig.listener('conflicts', name);
        return [Accepted, Conflicted, Programmed].join(', ');
      };
      const conflicted = 'False ProtocolConflict, True ProtocolConflict, False ProtocolConflict';
      for (const name of ['a', 'b', 'd']) assert.equal(await told(name), conflicted, name);
      for (const name of ['e', 'f'])
        assert.equal(await told(name), 'True Accepted, False NoConflicts, True Programmed', name);
      assert.match(await told('c'), /^False UnsupportedProtocol/);
      assert.deepEqual(
        ((await specOf('conflicts'))['ports'] as Raw[]).map(({ name }) => name),
        ['tcp-53', 'udp-53'],
      );
    });

    it('tells apart why it has no address', async () => {
      const listeners = [tcp('main', 80)];
      await rig.gateway('outside', listeners, { addresses: [{ value: '203.0.113.1' }] });
      await rig.gateway('host-name', listeners, { addresses: [{ type: 'Hostname', value: 'a.example' }] });
      await rig.gateway('no-pool', listeners, {}, { annotations: { [`${group}/address-pool`]: 'nowhere' } });
      await rig.gateway('odd', listeners, {}, { annotations: { [`${group}/adress`]: '192.0.2.1' } });
      await rig.waitForGateway('outside', 'Programmed', 'False AddressNotUsable');
      await rig.waitForGateway('outside', 'Accepted', 'True Accepted');
      await rig.waitForGateway('host-name', 'Accepted', 'False UnsupportedAddress');
      await rig.waitForGateway('no-pool', 'Programmed', 'False AddressNotAssigned');
      await rig.waitForGateway('odd', 'Accepted', 'False UnknownAnnotation');
    });

    it('admits routes of the namespaces that its listener selects, and keeps what others say of them', async () => {
      const selector = { matchLabels: { team: 'db' } };
      await rig.gateway('selecting', [
        tcp('main', 80, { allowedRoutes: { namespaces: { from: 'Selector', selector } } }),
      ]);
      const parents = [{ name: 'selecting', namespace: rig.namespace }];
      await rig.route('TCP', 'selected', parents, [to('far')], { namespace: other });
      const foreign = {
        parentRef: { name: 'elsewhere' },
        controllerName: 'example.com/other',
        conditions: [
          {
            type: 'Accepted',
            status: 'True',
            reason: 'Fine',
            message: '',
            lastTransitionTime: '2026-01-01T00:00:00Z',
          },
        ],
      };
      const place = { name: 'selected', namespace: other };
      await time.until('the route is accepted', async () => {
        const told = await rig.routeCondition('TCP', 'selected', 'Accepted', { namespace: other });
        return told.join() === 'True Accepted';
      });
      const { parents: own = [] } = (await rig.read(tcpRouteType, 'selected', { namespace: other })) as {
        readonly parents?: readonly Raw[];
      };
      const status = { parents: [foreign, ...own] };
      await rig.client.mergePatch(tcpRouteType, place, { status }, { subresource: 'status' });
      await rig.route('TCP', 'selected', parents, [to('nobody')], { namespace: other });
      await time.until('its backend is missed', async () => {
        const told = await rig.routeCondition('TCP', 'selected', 'ResolvedRefs', { namespace: other });
        return told.join() === 'False BackendNotFound';
      });
      assert.match(
        JSON.stringify(await rig.read(tcpRouteType, 'selected', { namespace: other })),
        /example\.com/,
      );
      await rig.route('TCP', 'stranger', [{ name: 'selecting' }], [to('web')]);
      await rig.waitForRoute('TCP', 'stranger', 'Accepted', 'False NotAllowedByListeners');
    });

    it('refuses the share of a backend whose pods are all unready, and gives it back', async () => {
      await rig.service('half', ['10.8.3.1']);
      await rig.gateway('unready', [tcp('main', 80)]);
      await rig.route('TCP', 'unready', [{ name: 'unready' }], [to('web', { weight: 3 }), to('half')]);
      const served = 'tcp-80 half-8080 1 10.8.3.1,tcp-80 web-8080 3 10.8.1.1';
      await time.until('both serve', async () => (await rig.backends('unready')).join() === served);
      const place = { name: 'half-x', namespace: rig.namespace };
      const { endpoints = [] } = (await rig.client.get(endpointSliceType, place)) as { endpoints?: Raw[] };
      const set = (ready: boolean) =>
        rig.client.mergePatch(endpointSliceType, place, {
          endpoints: endpoints.map((endpoint) => ({ ...endpoint, conditions: { ready, serving: ready } })),
        });
      await set(false);
      await time.until('its share is refused', async () =>
        (await rig.backends('unready')).includes('tcp-80 refused 1'),
      );
      await set(true);
      await time.until('both serve again', async () => (await rig.backends('unready')).join() === served);
    });

    it('names what is wrong with a backend, and serves the others', async () => {
      await rig.service('dns', ['10.8.6.1'], { protocol: 'UDP' });
      await rig.make(serviceType, 'alias', { type: 'ExternalName', externalName: 'db.example' });
      const mistakes: Readonly<Record<string, readonly [backend: Raw, reason: string]>> = {
        kind: [{ ...to('web'), group: 'example.com', kind: 'Database' }, 'InvalidKind'],
        port: [{ ...to('web'), port: 81 }, 'BackendNotFound'],
        protocol: [to('dns'), 'UnsupportedProtocol'],
        alias: [to('alias'), 'BackendNotFound'],
        grant: [to('far', { namespace: other }), 'RefNotPermitted'],
      };
      const names = Object.keys(mistakes);
      await rig.gateway(
        'mistaken',
        names.map((name, index) => tcp(name, 9000 + index)),
      );
      for (const [name, [backend]] of Object.entries(mistakes))
        await rig.route(
          'TCP',
          `mistaken-${name}`,
          [{ name: 'mistaken', sectionName: name }],
          [to('web'), backend],
        );
      for (const [name, [, reason]] of Object.entries(mistakes))
        await rig.waitForRoute('TCP', `mistaken-${name}`, 'ResolvedRefs', `False ${reason}`);
      const wanted = names.flatMap((_, index) => [
        `tcp-${9000 + index} refused 1`,
        `tcp-${9000 + index} web-8080 1 10.8.1.1`,
      ]);
      await time.until(
        'the others serve',
        async () => (await rig.backends('mistaken')).join() === wanted.join(),
      );
    });

    it('gives a forged RealServer no pod of another namespace, whoever it says owns it', async () => {
      await rig.gateway('victim', [tcp('main', 80)]);
      await rig.waitForGateway('victim', 'Programmed', 'True Programmed');
      const { metadata } = (await rig.get(gatewayType, 'victim')) ?? assert.fail();
      const owner = {
        apiVersion: `${gatewayType.group}/v1`,
        kind: 'Gateway',
        name: 'victim',
        uid: metadata.uid,
      };
      const spec = { serviceRef: { namespace: other, name: 'far', port: 8080 } };
      const forge = (name: string, virtualService: string, ownerReferences: readonly Raw[]) =>
        rig.client.create(realServerType, {
          apiVersion: `${group}/v1alpha1`,
          kind: 'RealServer',
          metadata: { name, namespace: rig.namespace, ownerReferences },
          spec: { virtualServiceRef: { name: virtualService }, ...spec },
        });
      await rig.virtualService('thief');
      await forge('forged', 'thief', []);
      await forge('forged-owner', 'thief', [{ ...owner, controller: true }]);
      for (const name of ['forged', 'forged-owner'])
        await time.until('it is refused', async () => {
          const { conditions } = await rig.status(name, realServerType);
          return conditions.some(({ reason }) => reason === 'RefNotPermitted');
        });
      assert.deepEqual(await rig.endpoints('forged'), []);
      assert.deepEqual(await rig.endpoints('forged-owner'), []);
    });

    it('is balanced by its policy, and beyond that by the one of its class', async () => {
      const policy = (name: string, spec: Raw) => rig.put(balancingPolicyType, name, spec);
      const ref = (name: string) => ({ group, kind: 'BalancingPolicy', name });
      const className = environment.clusterName('with-policy');
      await policy('of-class', { scheduler: 'sh', persistence: { timeoutSeconds: 60 }, onePacket: false });
      await rig.make(gatewayClassType, className, {
        controllerName,
        parametersRef: { ...ref('of-class'), namespace: rig.namespace },
      });
      const more = { gatewayClassName: className, infrastructure: { parametersRef: ref('own') } };
      await rig.gateway('balanced', [tcp('main', 80)], more);
      await rig.waitForGateway('balanced', 'Accepted', 'False InvalidParameters');
      await policy('own', { scheduler: 'rr' });
      await rig.waitForGateway('balanced', 'Programmed', 'True Programmed');
      const { scheduler, persistence } = await specOf('balanced');
      assert.deepEqual([scheduler, (persistence as Raw)['timeoutSeconds']], ['rr', 60]);
      await policy('own', { scheduler: 'rr', onePacket: true });
      await rig.waitForGateway('balanced', 'Accepted', 'False InvalidParameters');
      assert.match(
        JSON.stringify(await rig.read(gatewayType, 'balanced')),
        /onePacket of BalancingPolicy own/,
      );
      assert.equal((await specOf('balanced'))['scheduler'], 'rr', 'what is served goes on');
      await rig.gateway('balanced', [tcp('main', 80)], more, {
        annotations: { [`${group}/scheduler`]: 'mh' },
      });
      await policy('own', { scheduler: 'rr' });
      await time.until(
        'the annotation counts more',
        async () => (await specOf('balanced'))['scheduler'] === 'mh',
      );
    });

    it('follows a policy in which an object becomes empty', async () => {
      const parametersRef = { group, kind: 'BalancingPolicy', name: 'emptied' };
      await rig.gateway('emptied', [tcp('main', 80)], { infrastructure: { parametersRef } });
      const untilItHas = (tcp: Raw) =>
        time.until('the VirtualService has the check', async () =>
          isDeepStrictEqual((await specOf('emptied'))['healthCheck']?.tcp, tcp),
        );
      const send = { text: 'ping' };
      const { metadata } = await rig.put(balancingPolicyType, 'emptied', { healthCheck: { tcp: { send } } });
      await untilItHas({ send });
      const spec = { healthCheck: { tcp: { send: null } } };
      await rig.client.mergePatch(balancingPolicyType, metadata, { spec }, { fieldManager: 'people' });
      await untilItHas({});
    });

    it('admits only clients of the networks that its annotation names', async () => {
      const key = `${group}/source-ranges`;
      const ofIpv4 = { [`${group}/address-families`]: 'IPv4' };
      const listeners = [tcp('main', 80)];
      await rig.gateway(
        'closed',
        listeners,
        {},
        { annotations: { ...ofIpv4, [key]: '192.0.2.0/24, 10.0.0.0/8' } },
      );
      await rig.waitForGateway('closed', 'Programmed', 'True Programmed');
      assert.deepEqual((await specOf('closed'))['sourceRanges'], ['192.0.2.0/24', '10.0.0.0/8']);
      await rig.gateway('wrong', listeners, {}, { annotations: { ...ofIpv4, [key]: 'office' } });
      await time.until('its author reads which annotation is wrong', async () =>
        JSON.stringify(await rig.read(gatewayType, 'wrong')).includes(`annotation ${key}`),
      );
    });

    it('a Service names a policy by an annotation', async () => {
      const spec = { type: 'LoadBalancer', loadBalancerClass: `${group}/lvs`, ports: [{ port: 80 }] };
      const annotations = { [`${group}/policy`]: 'of-services' };
      await rig.make(serviceType, 'exposed', spec, { annotations });
      await time.until('it is missed', async () =>
        (await rig.events('exposed', 'Service')).includes('PolicyNotFound'),
      );
      await rig.put(balancingPolicyType, 'of-services', { drain: { timeoutSeconds: 7 }, scheduler: 'sed' });
      await time.until('it applies', async () => {
        const { drain, scheduler } = ((await rig.get(virtualServiceType, 'exposed'))?.['spec'] ?? {}) as Raw;
        return scheduler === 'sed' && (drain as Raw)['timeoutSeconds'] === 7;
      });
      // It has no pods, so it would get a Warning later.
      await rig.remove(serviceType, 'exposed');
    });

    it('of another class is nobody of ours, and one that leaves our class loses its objects', async () => {
      const className = environment.clusterName('others');
      await rig.make(gatewayClassType, className, { controllerName: 'example.com/other' });
      await rig.gateway('leaving', [tcp('main', 80)]);
      await rig.route('TCP', 'leaving', [{ name: 'leaving' }], [to('web')]);
      await rig.waitForGateway('leaving', 'Programmed', 'True Programmed');
      await rig.gateway('leaving', [tcp('main', 80)], { gatewayClassName: className });
      await time.until('its VirtualService is gone', async () => {
        const left = [
          await rig.get(virtualServiceType, 'leaving.gateway'),
          ...(await rig.backends('leaving')),
        ];
        return left.every((object) => object === undefined);
      });
      await time.until(
        'the route does not name us',
        async () => (await rig.routeCondition('TCP', 'leaving', 'Accepted')).length === 0,
      );
    });

    it('may have a name of 253 characters', async () => {
      const name = `long-${'a.b-'.repeat(62)}`;
      assert.equal(name.length, 253);
      await rig.gateway(name.replace(/-$/, 'x'), [tcp('main', 80)]);
      await rig.waitForGateway(name.replace(/-$/, 'x'), 'Programmed', 'True Programmed');
    });

    it('leaves an object of a person with the name of its own alone', async () => {
      await rig.virtualService('taken.gateway', { scheduler: 'lc' });
      await rig.gateway('taken', [tcp('main', 80)]);
      await rig.waitForGateway('taken', 'Accepted', 'False NameTaken');
      assert.equal((await specOf('taken'))['scheduler'], 'lc');
    });

    if (environment.collectsGarbage)
      it('takes its objects with it when it is deleted, and its routes forget it', async () => {
        await rig.gateway('short', [tcp('main', 80)]);
        await rig.route('TCP', 'short', [{ name: 'short' }], [to('web')]);
        await time.until('it has a backend', async () => (await rig.backends('short')).length === 1);
        await rig.remove(gatewayType, 'short');
        await time.until('all are gone', async () => (await rig.backends('short')).length === 0);
        await time.until(
          'the route forgets it',
          async () => (await rig.routeCondition('TCP', 'short', 'Accepted')).length === 0,
        );
      });

    it('is written once: nothing changes at rest', async () => {
      await rig.assertAtRest();
    });
  },
  withGatewayApi,
);

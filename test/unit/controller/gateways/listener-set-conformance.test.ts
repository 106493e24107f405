// What the conformance tests for ListenerSets ask of statuses and of the routes in an L7 switch, under their names.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { gatewayClassType, gatewayType, listenerSetType } from '#cluster';
import { describeRoutes } from '../../../../src/l7/switch/desired/describe-routes.ts';
import { Environment } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { FollowedSwitch } from '../histories/followed-switch.ts';
import { GatewayRig, withGatewayApi } from './gateway-rig.ts';

const http = (name: string, more = {}) => ({
  name,
  port: 80,
  protocol: 'HTTP',
  hostname: `${name}.org`,
  ...more,
});
const tcp = (name: string, port = 80) => ({ name, port, protocol: 'TCP' });
const from = (from: string, more = {}) => ({ namespaces: { from, ...more } });

const served = 'True Accepted, True Programmed';
const partly = 'True ListenersNotValid, True Programmed';
const refused = (reason: string) => `False ${reason}, False ${reason}`;
const good = (routes = 0) =>
  `${routes}: True Accepted, False NoConflicts, True ResolvedRefs, True Programmed`;
const lost = (why: string) => `0: False ${why}, True ${why}, True ResolvedRefs, False ${why}`;

let rig: GatewayRig;
let followed: FollowedSwitch;
let team: string;

const gateway = (name: string, allowedListeners?: object, listeners = [http(name)], place = {}) =>
  rig.gateway(name, listeners, { allowedListeners }, place);
const set = (name: string, parent: string, listeners: readonly object[], namespace = rig.namespace) =>
  rig.make(
    listenerSetType,
    name,
    { parentRef: { name: parent, namespace: rig.namespace }, listeners },
    { namespace },
  );
const ofSet = (name: string, more = {}) => ({ kind: 'ListenerSet', name, namespace: rig.namespace, ...more });
const route = (name: string, parents: readonly object[], namespace = rig.namespace) => {
  const rules = [{ matches: [{ path: { value: `/${name}` } }], backendRefs: [{ name: 'one', port: 8080 }] }];
  return rig.httpRoute(name, parents, { rules }, { namespace });
};

async function expect(wanted: unknown, read: () => unknown): Promise<void> {
  let seen: unknown;
  await time
    .until('it holds', async () => {
      await rig.report();
      return isDeepStrictEqual((seen = await read()), wanted);
    })
    .catch(() => assert.deepEqual(seen, wanted));
}

/** @param wanted the conditions of the ListenerSet, and then those of each listener */
const expectSet = (name: string, wanted: readonly string[], namespace = rig.namespace) =>
  expect(wanted, async () => {
    const { conditions = [], listeners = [] } = await rig.read(listenerSetType, name, { namespace });
    const tell = (all) => all.map(({ status, reason }) => `${status} ${reason}`).join(', ');
    return [tell(conditions), ...listeners.map((one) => `${one.attachedRoutes}: ${tell(one.conditions)}`)];
  });

async function expectGateway(name: string, sets: number): Promise<void> {
  await expect(sets, async () => (await rig.read(gatewayType, name))['attachedListenerSets'] ?? 0);
  await rig.waitForGateway(name, 'Accepted', 'True Accepted');
  await rig.waitForGateway(name, 'Programmed', 'True Programmed');
}

const expectPaths = (host: string, wanted: readonly string[]) =>
  expect(wanted, () =>
    (followed.desired ? describeRoutes(followed.desired) : []).flatMap(
      (line) => new RegExp(` ${host}\\.org/([\\w-]+)/…:`).exec(line)?.[1] ?? [],
    ),
  );

function admission(): void {
  it('the class lists the feature', () =>
    expect(true, async () =>
      JSON.stringify(await rig.read(gatewayClassType, rig.className)).includes('ListenerSet'),
    ));

  it('ListenerSetDefaultNotAllowed, and ListenerSetAllowedNamespaceNone, Same and Selector', async () => {
    await set('near', 'edge', [http('near')]);
    await set('far', 'edge', [http('far')], team);
    const selector = { matchLabels: { 'kubernetes.io/metadata.name': team } };
    for (const [allowed, admitted] of [
      [undefined, undefined],
      [from('Same'), 'near'],
      [from('Selector', { selector }), 'far'],
      [from('None'), undefined],
    ] as const) {
      await gateway('edge', allowed);
      for (const [name, namespace] of [
        ['near', rig.namespace],
        ['far', team],
      ])
        await expectSet(name, name === admitted ? [served, good()] : [refused('NotAllowed')], namespace);
      await expectGateway('edge', admitted === undefined ? 0 : 1);
    }
  });

  for (const [kind, rival] of [
    ['Hostname', http],
    ['Protocol', tcp],
  ] as const)
    it(`ListenerSet${kind}Conflict`, async () => {
      const name = kind.toLowerCase();
      const conflict = lost(`${kind}Conflict`);
      await gateway(name, from('Same'), [http('own')]);
      await set(`${name}-1`, name, [http('first'), rival('own'), http('shared')]);
      await set(`${name}-2`, name, [rival('own')]);
      await set(`${name}-3`, name, [http('third'), rival('shared')]);
      await set(`${name}-4`, name, [rival('shared')]);
      await expectSet(`${name}-1`, [partly, good(), conflict, good()]);
      await expectSet(`${name}-2`, [refused('ListenersNotValid'), conflict]);
      await expectSet(`${name}-3`, [partly, good(), conflict]);
      await expectSet(`${name}-4`, [refused('ListenersNotValid'), conflict]);
      await expectGateway(name, 2);
      assert.equal((await rig.listener(name, 'own'))['Conflicted'], 'False NoConflicts');
    });

  it('ListenerSetReferenceGrant and ListenerSetAllowedRoutesSupportedKinds', async () => {
    const tls = { certificateRefs: [{ name: 'site', namespace: team }] };
    const allowedRoutes = { kinds: [{ kind: 'HTTPRoute' }] };
    const grant = (kind: string) =>
      rig.grant(
        kind.toLowerCase(),
        { kind, namespace: rig.namespace },
        { kind: 'Secret' },
        { namespace: team },
      );
    await rig.certificates({ [`${team}/site`]: '' });
    await grant('Gateway');
    await gateway('edge', from('All'));
    await set('near', 'edge', [http('near', { port: 443, protocol: 'HTTPS', tls })]);
    const denied = '0: True Accepted, False NoConflicts, False RefNotPermitted, False Invalid';
    await expectSet('near', [refused('ListenersNotValid'), denied]);
    await expectGateway('edge', 1);
    await grant('ListenerSet');
    await expectSet('near', [served, good()]);
    await set('near', 'edge', [
      http('near', { port: 443, protocol: 'TLS', tls: { mode: 'Passthrough' }, allowedRoutes }),
    ]);
    await expectSet('near', [served, good().replace('True ResolvedRefs', 'False InvalidRouteKinds')]);
  });

  it('a ListenerSet cannot make its Gateway invalid, and loses its status with it', async () => {
    const annotations = { 'networking.lvs-operator.io/forwarding': 'DR' };
    const { metadata } = await gateway('direct', from('Same'), [http('direct')], { annotations });
    await set('sql', 'direct', [tcp('sql', 5432)]);
    const unsupported = '0: False UnsupportedProtocol, False NoConflicts, True ResolvedRefs, False Invalid';
    await expectSet('sql', [refused('ListenersNotValid'), unsupported]);
    await rig.waitForGateway('direct', 'Accepted', 'True Accepted');
    await rig.client.delete(gatewayType, metadata, String(metadata.uid));
    await expectSet('sql', [refused('ParentNotAccepted')]);
  });
}

function routing(): void {
  it('ListenerSetHTTPRouting and ListenerSetRouteStatusScopedToParentRef', async () => {
    await gateway('site', from('All'), [http('g1'), http('g2')]);
    await set('a', 'site', [http('a1'), http('a2')]);
    await set('b', 'site', [http('b1')]);
    await route('all', [{ name: 'site' }, ofSet('a'), ofSet('b')]);
    await route('of-site', [{ name: 'site' }]);
    await route('of-a', [ofSet('a')]);
    await route('of-a1', [ofSet('a', { sectionName: 'a1' })]);
    await expectSet('a', [served, good(3), good(2)]);
    await expectSet('b', [served, good(1)]);
    await expectGateway('site', 2);
    await rig.waitForRoute('HTTP', 'all', 'Accepted', 'True Accepted,True Accepted,True Accepted');
    for (const name of ['of-site', 'of-a']) await rig.waitForRoute('HTTP', name, 'Accepted', 'True Accepted');
    await expectPaths('g2', ['all', 'of-site']);
    await expectPaths('a1', ['all', 'of-a', 'of-a1']);
    await expectPaths('a2', ['all', 'of-a']);
    await expectPaths('b1', ['all']);
  });

  it('ListenerSetDualParentRefIndependence and ListenerSetGatewayParentSectionNameNotFound', async () => {
    await route('dual', [{ name: 'site', sectionName: 'b1' }, ofSet('b', { sectionName: 'b1' })]);
    await rig.waitForRoute('HTTP', 'dual', 'Accepted', 'False NoMatchingParent,True Accepted');
    await expectPaths('b1', ['all', 'dual']);
    await expectPaths('g1', ['all', 'of-site']);
  });

  it('ListenerSetAllowedRoutesNamespaces', async () => {
    const selector = { matchLabels: { 'kubernetes.io/metadata.name': rig.namespace } };
    const rules = { any: from('All'), same: from('Same'), chosen: from('Selector', { selector }) };
    const listeners = Object.entries(rules).map(([name, allowedRoutes]) => http(name, { allowedRoutes }));
    await set('c', 'site', listeners, team);
    await route('of-team', [ofSet('c', { namespace: team })], team);
    await route('of-owner', [ofSet('c', { namespace: team })]);
    await route('stray', [ofSet('c', { namespace: team, sectionName: 'same' })]);
    await expectSet('c', [served, good(2), good(1), good(1)], team);
    await rig.waitForRoute('HTTP', 'stray', 'Accepted', 'False NotAllowedByListeners');
    await expectPaths('any', ['of-owner', 'of-team']);
    await expectPaths('same', ['of-team']);
    await expectPaths('chosen', ['of-owner']);
  });

  it('a TCP listener of a ListenerSet gets real servers', async () => {
    await set('d', 'site', [tcp('sql', 5432)]);
    await rig.route('TCP', 'sql', [ofSet('d')], [{ name: 'one', port: 8080 }]);
    await expect(true, async () =>
      (await rig.backends('site')).some((one) => /^tcp-5432 one-8080 .*10\.8\.1\.1/.test(one)),
    );
  });
}

describe('ListenerSets', () => {
  const environment = new Environment('in-process', withGatewayApi);
  before(async () => {
    await environment.open();
    rig = new GatewayRig(environment);
    team = await environment.openNamespace('team');
    await rig.open({ hasSwitches: true });
    await rig.service('one', ['10.8.1.1']);
    followed = new FollowedSwitch(environment.kubeconfigFile, rig.namespace);
  });
  after(async () => {
    await followed.close();
    await rig.close();
    await environment.close();
  });
  admission();
  routing();
});

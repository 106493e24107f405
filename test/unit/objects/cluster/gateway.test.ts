import assert from 'node:assert/strict';
import { it } from 'node:test';
import {
  gatewayClassType,
  gatewayType,
  layer4RouteParser,
  mayRefer,
  parseGateway,
  parseGatewayClass,
  parseReferenceGrant,
  referenceGrantType,
  tcpRouteType,
  udpRouteType,
} from '#cluster';
import type { KubeObject, ResourceType } from '#kube';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { gatewayDefinitions } from '../../../apiserver/gateway-definitions.ts';

const metadata = { name: 'x', uid: 'u1', resourceVersion: '7' };

onEveryServer(
  'the Gateway API',
  (environment) => {
    const { namespace } = environment;
    const put = (type: ResourceType, name: string, spec: object): Promise<KubeObject> =>
      environment.connect().create(type, {
        apiVersion: `${type.group}/${type.version}`,
        kind: type.kind,
        metadata: { name, ...(type.isNamespaced ? { namespace } : {}) },
        spec,
      });

    it('has GatewayClasses, which wait for a controller at first', async () => {
      const name = environment.clusterName('lvs');
      const stored = parseGatewayClass(
        await put(gatewayClassType, name, { controllerName: 'example.com/lvs' }),
      );
      assert.deepEqual(
        [stored.name, stored.controllerName, stored.generation, stored.parametersRef],
        [name, 'example.com/lvs', 1, undefined],
      );
      assert.deepEqual(
        stored.conditions.map(({ type, status, reason }) => [type, status, reason]),
        [['Accepted', 'Unknown', 'Pending']],
      );
    });

    it('has Gateways, whose listeners admit routes of their namespace', async () => {
      const selector = { matchLabels: { team: 'db' } };
      const gateway = parseGateway(
        await put(gatewayType, 'shared', {
          gatewayClassName: 'lvs',
          addresses: [{ value: '192.0.2.1' }],
          listeners: [
            { name: 'sql', port: 5432, protocol: 'TCP' },
            {
              name: 'dns',
              port: 53,
              protocol: 'UDP',
              allowedRoutes: { namespaces: { from: 'Selector', selector }, kinds: [{ kind: 'UDPRoute' }] },
            },
          ],
        }),
      );
      assert.deepEqual(gateway.addresses, [{ type: 'IPAddress', value: '192.0.2.1' }]);
      assert.deepEqual(gateway.listeners, [
        {
          name: 'sql',
          port: 5432,
          protocol: 'TCP',
          hostname: undefined,
          allowedNamespaces: { from: 'Same' },
          allowedKinds: [],
          tls: undefined,
        },
        {
          name: 'dns',
          port: 53,
          protocol: 'UDP',
          hostname: undefined,
          allowedNamespaces: { from: 'Selector', selector },
          allowedKinds: [{ group: gatewayType.group, kind: 'UDPRoute' }],
          tls: undefined,
        },
      ]);
      assert.deepEqual(
        gateway.status.conditions.map(({ type }) => type),
        ['Accepted', 'Programmed'],
      );
    });

    for (const [type, kind] of [
      [tcpRouteType, 'TCPRoute'],
      [udpRouteType, 'UDPRoute'],
    ] as const)
      it(`has ${kind}s, whose references are to Gateways and Services of their namespace`, async () => {
        const written = await put(type, 'r', {
          parentRefs: [{ name: 'shared', sectionName: 'sql' }],
          rules: [{ backendRefs: [{ name: 'db', port: 5432 }] }],
        });
        const route = layer4RouteParser(kind)(written);
        const [{ asWritten, ...parent } = assert.fail()] = route.parentRefs;
        const { group } = gatewayType;
        assert.deepEqual(parent, {
          group,
          kind: 'Gateway',
          namespace,
          name: 'shared',
          sectionName: 'sql',
          port: undefined,
        });
        assert.deepEqual(asWritten, { group, kind: 'Gateway', name: 'shared', sectionName: 'sql' });
        assert.deepEqual(route.backendRefs, [
          { group: '', kind: 'Service', namespace, name: 'db', port: 5432, weight: 1 },
        ]);
        assert.match(route.createdAt, /^\d{4}-/);
      });

    it('has ReferenceGrants, which let one kind of one namespace refer', async () => {
      const from = { group: tcpRouteType.group, kind: 'TCPRoute', namespace: 'apps' };
      const grant = parseReferenceGrant(
        await put(referenceGrantType, 'db', {
          from: [from],
          to: [{ group: '', kind: 'Service', name: 'db' }],
        }),
      );
      const db = { group: '', kind: 'Service', namespace, name: 'db' };
      assert.ok(mayRefer(from, db, [grant]));
      assert.ok(mayRefer({ ...from, namespace, kind: 'UDPRoute' }, db, []), 'of the same namespace');
      assert.ok(!mayRefer({ ...from, kind: 'UDPRoute' }, db, [grant]));
      assert.ok(!mayRefer({ ...from, namespace: 'others' }, db, [grant]));
      assert.ok(!mayRefer(from, { ...db, name: 'other' }, [grant]));
      assert.ok(!mayRefer(from, { ...db, namespace: 'other' }, [grant]), 'a grant of another namespace');
      const all = { ...grant, to: [{ group: '', kind: 'Service', name: undefined }] };
      assert.ok(mayRefer(from, { ...db, name: 'other' }, [all]));
    });
  },
  { definitions: gatewayDefinitions() },
);

it('objects of the Gateway API with fields of other types are read, and admit nobody', () => {
  for (const odd of [undefined, 'text', { listeners: 7, rules: [7], from: 'x', parentRefs: [null] }]) {
    const object = { metadata, spec: odd, status: odd };
    assert.deepEqual(parseGateway(object).listeners, []);
    assert.deepEqual(layer4RouteParser('TCPRoute')(object).backendRefs, []);
    assert.deepEqual(parseReferenceGrant(object).from, []);
    assert.equal(parseGatewayClass(object).controllerName, '');
  }
  const listeners = [{ name: 'a', allowedRoutes: { namespaces: { from: 'Tomorrow' } } }];
  const [listener] = parseGateway({ metadata, spec: { listeners } }).listeners;
  assert.deepEqual(listener?.allowedNamespaces, { from: 'None' });
});

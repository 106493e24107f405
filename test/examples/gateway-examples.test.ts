import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { it } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { parseResource } from '#api';
import {
  layer4RouteParser,
  parseGateway,
  parseGrpcRoute,
  parseHttpRoute,
  parseReferenceGrant,
} from '#cluster';
import { gatewayObjects } from '../../src/controller/gateways/gateway-objects.ts';
import { attachRoute, findBackends, validateListeners, refersTo } from '#gateway';
import type { KubeObject } from '#kube';
import { blocksOf } from '../docs/pages.ts';

const root = path.resolve(import.meta.dirname, '../..');

const rules = { hasSwitches: true };

/** The examples, and the pages of the manual. A later block of a page may use the Gateway of an earlier one. */
const texts = [
  ...globSync('examples/gateway/*.yaml', { cwd: root }).map((file) =>
    readFileSync(path.join(root, file), 'utf8'),
  ),
  // test/docs/pages.real.test.ts attaches the route of the ListenerSet.
  blocksOf('docs/http/gateways.md')
    .filter(({ language, text }) => language === 'yaml' && !text.includes('kind: ListenerSet'))
    .map(({ text }) => text)
    .join('---\n'),
];

it('every Gateway that people copy is served, and every route has its backends', () => {
  assert.ok(texts.length > 2);
  for (const text of texts) {
    const objects = parseAllDocuments(text).map((document): KubeObject => {
      const object = document.toJS() as KubeObject;
      return { ...object, metadata: { namespace: 'default', ...object.metadata } };
    });
    const of = (kind: string) => objects.filter((object) => object.kind === kind);
    const gateways = of('Gateway').map(parseGateway);
    const grants = of('ReferenceGrant').map(parseReferenceGrant);
    // Every Service exists, with whatever port a route asks for.
    const protocols = ['TCP', 'UDP'];
    const ports = [53, 80, 5432, 6379, 8080].flatMap((port) =>
      protocols.map((protocol) => ({ name: 'x', protocol, port })),
    );
    const lookup = {
      service: (namespace: string, name: string) => ({ namespace, name, ports }),
      grantsOf: () => grants,
      readyEndpointFamilies: () => new Set(['IPv4'] as const),
      addressFamilies: () => ['IPv4'] as const,
      whyAllEndpointsRejected: () => undefined,
      virtualServiceFamilies: () => undefined,
    };
    for (const object of of('BalancingPolicy')) assert.ok(parseResource(object).ok);
    const httpRoutes = [...of('HTTPRoute').map(parseHttpRoute), ...of('GRPCRoute').map(parseGrpcRoute)];
    for (const rule of httpRoutes.flatMap((route) => route.rules))
      assert.equal(rule.kind, 'supported', JSON.stringify(rule));
    const layer4Routes = (['TCPRoute', 'UDPRoute'] as const).flatMap((kind) =>
      of(kind).map(layer4RouteParser(kind)),
    );
    for (const route of [...httpRoutes, ...layer4Routes]) {
      for (const parent of route.parentRefs) {
        const gateway = gateways.find((each) => refersTo(parent, each));
        assert.ok(gateway, `${route.name} has a parent`);
        // Namespaces have the name of their team as a label, or the one that is asked for.
        const labelsOf = (namespace: string) => ({ team: namespace });
        const options = { listeners: validateListeners(gateway, rules), labelsOf };
        assert.equal(attachRoute(route, parent, gateway, options).kind, 'attached', route.name);
      }
      for (const backend of findBackends(route, lookup)) assert.equal(backend.kind, 'found', route.name);
    }
    for (const gateway of gateways) {
      const listeners = validateListeners(gateway, rules).map((listener) => ({
        ...listener,
        routes: [],
        refused: new Map(),
      }));
      assert.deepEqual(gatewayObjects(gateway, { listeners, lookup, switches: undefined }).problems, []);
    }
  }
});

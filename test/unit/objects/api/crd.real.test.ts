/** Our CRDs as a real API server judges them: structure, defaults, and the types and costs of CEL rules. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { customResourceDefinitions, type OpenApiSchema } from '#api';
import { ask } from '../../../apiserver/client.ts';
import { onRealServer } from '../../../apiserver/environment.ts';
import { valueAt } from '../../../apiserver/objects.ts';
import { admit, admitStatus } from './api-server.ts';
import {
  addressPool,
  balancingPolicy,
  director,
  realServer,
  realServerSlice,
  virtualService,
} from './objects.ts';
import { nodesOf, schemas } from './structural-schema.ts';

const definitionsPath = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';

function nodeAt(kind: string, path: string): OpenApiSchema {
  const nodes = nodesOf(schemas.get(kind) ?? assert.fail(kind));
  return nodes.find(([at]) => at === path)?.[1] ?? assert.fail(`${kind} has no ${path}`);
}

/** As many entries as the schema allows there. */
function most<Entry>(kind: string, path: string, entry: (index: number) => Entry): Entry[] {
  const { maxItems, maxProperties } = nodeAt(kind, path);
  return Array.from({ length: maxItems ?? maxProperties ?? assert.fail(path) }, (_, index) => entry(index));
}

const ip = (index: number) => `2001:db8:ffff:ffff:ffff:ffff:ffff:${(0x1000 + index).toString(16)}`;
const network = (index: number) => `${ip(index)}/128`;
const port = (index: number) => ({ name: `port-${1e9 + index}`, port: 10_000 + index });
const labelKey = (index: number) => `${`${'a'.repeat(61)}.`.repeat(4)}org/${'k'.repeat(58)}${10_000 + index}`;
const selector = (kind: string, path: string) => ({
  matchLabels: Object.fromEntries(most(kind, `${path}.matchLabels`, (at) => [labelKey(at), 'v'.repeat(63)])),
  matchExpressions: most(kind, `${path}.matchExpressions`, (at) => ({
    key: labelKey(at),
    operator: 'In',
    values: ['a'],
  })),
});
const healthCheck = (kind: string) => ({
  https: {
    headers: most(kind, '.spec.healthCheck.https.headers', (at) => ({ name: `X-${at}`, value: 'a' })),
    statuses: most(kind, '.spec.healthCheck.https.statuses', (at) => `${200 + at}-599`),
  },
});
const checked = (kind: string) => ({
  healthCheck: healthCheck(kind),
  sorryServer: { addresses: most(kind, '.spec.sorryServer.addresses', ip), healthCheck: healthCheck(kind) },
});

/** Every list that a rule walks is full. */
const largest = {
  'a VirtualService': virtualService({
    addresses: most('VirtualService', '.spec.addresses', (at) => ({ ip: ip(at) })),
    ports: most('VirtualService', '.spec.ports', port),
    sourceRanges: most('VirtualService', '.spec.sourceRanges', network),
    ...checked('VirtualService'),
  }),
  'a RealServer of addresses': realServer({
    addresses: most('RealServer', '.spec.addresses', ip),
    ports: most('RealServer', '.spec.ports', port),
    healthCheck: healthCheck('RealServer'),
  }),
  'a RealServer of pods': realServer({
    addresses: undefined,
    podSelector: selector('RealServer', '.spec.podSelector'),
  }),
  'a RealServerSlice': realServerSlice({
    ports: most('RealServerSlice', '.spec.ports', port),
    endpoints: most('RealServerSlice', '.spec.endpoints', (at) => ({ address: ip(at), phase: 'Serving' })),
  }),
  'an AddressPool': addressPool({
    addresses: most('AddressPool', '.spec.addresses', (at) => `${ip(2 * at)} - ${ip(2 * at + 1)}`),
    realServerCIDRs: most('AddressPool', '.spec.realServerCIDRs', network),
    namespaceSelector: selector('AddressPool', '.spec.namespaceSelector'),
  }),
  'a BalancingPolicy': balancingPolicy({
    ...checked('BalancingPolicy'),
    requests: { trustedProxies: most('BalancingPolicy', '.spec.requests.trustedProxies', network) },
  }),
};

onRealServer(
  'our CRDs',
  (server) => {
    /** A dry run of a CRD whose objects have this one field. */
    const tryField = (field: object) =>
      ask(server, 'POST', `${definitionsPath}?dryRun=All&fieldValidation=Strict`, {
        metadata: { name: 'trials.example.org' },
        spec: {
          group: 'example.org',
          scope: 'Namespaced',
          names: { kind: 'Trial', plural: 'trials' },
          versions: [
            {
              name: 'v1',
              served: true,
              storage: true,
              schema: { openAPIV3Schema: { type: 'object', properties: { field } } },
            },
          ],
        },
      });

    for (const definition of customResourceDefinitions()) {
      const { kind } = definition.spec.names;

      it(`${kind} is established, without a warning`, async () => {
        const query = 'fieldManager=lvs-test&force=true&fieldValidation=Strict';
        const path = `${definitionsPath}/${definition.metadata.name}?${query}`;
        const { status, headers, body } = await ask(server, 'PATCH', path, definition, 'apply');
        assert.equal(status, 200, body.message);
        assert.equal(headers.get('warning'), null);
        const conditions = valueAt(body, '.status.conditions') as { type: string; status: string }[];
        const areTrue = conditions.filter((one) => one.status === 'True').map(({ type }) => type);
        assert.deepEqual(areTrue.toSorted(), ['Established', 'NamesAccepted']);
      });

      // Versions of Kubernetes estimate costs differently, so there must be room.
      it(`${kind} would be accepted if its rules cost four times as much`, async () => {
        const { status, body } = await tryField({ type: 'array', maxItems: 4, items: schemas.get(kind) });
        assert.equal(status, 201, body.message);
      });
    }

    describe('would be refused, as a control, with', () => {
      for (const [what, path, rule, message] of [
        ['a rule about a field that does not exist', '.spec.ports', 'self.all(p, p.number > 0)', /number/],
        [
          'a rule that compares all pairs',
          '.spec.addresses',
          'self.all(a, self.exists_one(b, a == b))',
          /cost/,
        ],
      ] as const) {
        it(what, async () => {
          const validations = { 'x-kubernetes-validations': [{ rule }] };
          const { status, body } = await tryField({ ...nodeAt('RealServer', path), ...validations });
          assert.equal(status, 422);
          assert.match(body.message, message);
        });
      }
    });

    describe('leave enough of the CEL budget for the largest form of', () => {
      for (const [what, object] of Object.entries(largest)) {
        it(what, async () => assert.deepEqual((await admit(server, object)).problems, []));
      }

      it('the status of a Director', async () => {
        const status = {
          releasing: most('Director', '.status.releasing', ip),
          addressesInUse: most('Director', '.status.addressesInUse', (at) => ({
            ip: ip(at),
            hardwareAddress: '02:00:00:00:00:01',
            bound: true,
          })),
        };
        assert.deepEqual((await admitStatus(server, { ...Object(director()), status })).problems, []);
      });
    });
  },
  { isShared: true },
);

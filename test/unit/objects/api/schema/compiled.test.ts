import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { parseAllDocuments } from 'yaml';
import type * as z from 'zod';
import { addressPoolSpecSchema } from '../../../../../src/objects/api/address-pool/address-pool.ts';
import { balancingPolicySpecSchema } from '../../../../../src/objects/api/balancing-policy/balancing-policy.ts';
import { gatewaySpecSchema } from '../../../../../src/objects/api/gateway/gateway.ts';
import { httpRouteSpecSchema } from '../../../../../src/objects/api/http-route/http-route.ts';
import { realServerSliceSpecSchema } from '../../../../../src/objects/api/real-server/real-server-slice.ts';
import { realServerSpecSchema } from '../../../../../src/objects/api/real-server/real-server.ts';
import { compileIfFrequent } from '../../../../../src/objects/api/schema/compiled.ts';
import { namespacedMetadataSchema } from '../../../../../src/objects/api/schema/metadata.ts';
import { virtualServiceStatusSchema } from '../../../../../src/objects/api/virtual-service/virtual-service-status.ts';
import { virtualServiceSpecSchema } from '../../../../../src/objects/api/virtual-service/virtual-service.ts';
import { isRecord } from '#base';
import { fuzz } from '../../../fuzz/fuzz.ts';
import { mutateJson } from '../../../fuzz/mutations.ts';
import { realServerSlice } from '../objects.ts';
import { refusals } from '../refusal-table.ts';
import { virtualServiceStatus } from '../status-objects.ts';

const objects = [
  ...globSync(['examples/**/*.yaml', 'test/unit/golden/every-feature.yaml'])
    .toSorted()
    .flatMap((file) => parseAllDocuments(readFileSync(file, 'utf8')).map((one): unknown => one.toJS())),
  ...refusals.map(([, value]) => value),
  realServerSlice(),
].filter(isRecord);

const specsOf = (kind: string) => objects.filter((one) => one['kind'] === kind).map(({ spec }) => spec);

const cases: Readonly<Record<string, readonly [z.ZodType, readonly unknown[]]>> = {
  VirtualService: [virtualServiceSpecSchema, specsOf('VirtualService')],
  RealServer: [realServerSpecSchema, specsOf('RealServer')],
  RealServerSlice: [realServerSliceSpecSchema, specsOf('RealServerSlice')],
  AddressPool: [addressPoolSpecSchema, specsOf('AddressPool')],
  BalancingPolicy: [balancingPolicySpecSchema, specsOf('BalancingPolicy')],
  Gateway: [gatewaySpecSchema, specsOf('Gateway')],
  HTTPRoute: [httpRouteSpecSchema, specsOf('HTTPRoute')],
  metadata: [namespacedMetadataSchema, objects.map(({ metadata }) => metadata)],
  status: [virtualServiceStatusSchema, [virtualServiceStatus]],
};

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

describe('a compiled schema', () => {
  for (const [name, [schema, samples]] of Object.entries(cases))
    it(`gives the same values and problems: ${name}`, () => {
      const fast = Array.from({ length: 100 }, () => compileIfFrequent(schema)).at(-1) ?? assert.fail();
      assert.notEqual(fast, schema);
      fuzz({
        samples: samples.map((sample) => JSON.stringify(sample ?? null)),
        mutate: mutateJson,
        parse: (text) => {
          const [actual, expected] = [fast, schema].map((one) => {
            const { data, error } = one.safeParse(parseJson(text));
            // The text shows the order of the fields, on which digests depend.
            return { data, text: JSON.stringify(data), issues: error?.issues };
          });
          assert.deepEqual(actual, expected);
        },
      });
    });
});

import assert from 'node:assert/strict';
import { healthCheckSchema } from '../../../../src/objects/api/virtual-service/health-check.ts';
import { parseIpAddress } from '#base';
import { probeSpecOf } from '../../../../src/balancing/health/probe-spec-of.ts';
import type { Probe, ProbeSpec } from '../../../../src/balancing/health/probe-spec.ts';
import type { Check } from '../../../../src/balancing/health/prober/share-probes.ts';

/** The spec of a health check as in a manifest. */
export function specOf(written: object): ProbeSpec {
  const result = probeSpecOf(healthCheckSchema.parse(written));
  assert.ok(result.ok && result.spec !== undefined);
  return result.spec;
}

const tcpSpec = specOf({ tcp: {} });

export function probe(ip: string, spec: ProbeSpec = tcpSpec, changes: Partial<Probe> = {}): Probe {
  return {
    target: { ip: parseIpAddress(ip), port: 80 },
    spec,
    intervalMs: 2000,
    timeoutMs: 1000,
    ...changes,
  };
}

export function check(id: string, changes: Partial<Check> = {}): Check {
  return {
    id,
    probe: probe('192.0.2.1'),
    policy: { successThreshold: 2, failureThreshold: 3 },
    start: { kind: 'new', initialState: 'Down' },
    ...changes,
  };
}

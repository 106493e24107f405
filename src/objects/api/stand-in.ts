/**
 * Stand-ins for rejected objects of manifest files. If a rejected route, Ingress or BackendTLSPolicy were merely
 * absent, its requests would go to a wider route, or to their servers in cleartext.
 */
import { isRecord } from '#base';
import type { BackendTlsPolicyResource } from './backend-tls-policy/backend-tls-policy.ts';
import { gatewayApiGroup, gatewayApiVersion } from './gateway/gateway.ts';
import { isGuarded, listClosedMatches } from './http-route/closed-matches.ts';
import type { RouteKind } from './http-route/parse-route-rule.ts';
import { routeRangesAnnotation } from './http-route/source-ranges.ts';
import { ingressApiVersion } from './ingress/ingress.ts';
import { parseResource, readObjectRef, type Resource } from './parse-resource.ts';
import type { ObjectRef } from './schema/object-ref.ts';

type Fields = Readonly<Record<string, unknown>>;

const kinds = ['HTTPRoute', 'GRPCRoute', 'BackendTLSPolicy'] as const;

/** Returns the reference of an object that needs a stand-in if it is rejected, even for its API version. */
export function readStandInRef(value: unknown): ObjectRef | undefined {
  const { apiVersion, kind, metadata } = fieldsOf(value);
  if (kind === 'Ingress' && apiVersion === ingressApiVersion) return readObjectRef(value);
  if (!kinds.some((known) => known === kind) || !String(apiVersion).startsWith(gatewayApiGroup))
    return undefined;
  return readObjectRef({ apiVersion: gatewayApiVersion, kind, metadata });
}

/**
 * Returns what takes effect for a rejected object, beside its last good version.
 * @param value the object as it was written
 * @param options.isDuplicate whether another object has its name, so that it is unknown which one to serve
 */
export function makeStandIn(
  value: unknown,
  { lastGood, isDuplicate }: { readonly lastGood: Resource | undefined; readonly isDuplicate: boolean },
): Resource | undefined {
  const ref = readStandInRef(value);
  if (ref === undefined) return undefined;
  const { kind, ...metadata } = ref;
  const head = { apiVersion: gatewayApiVersion, kind, metadata };
  const written = fieldsOf(value);
  const spec = fieldsOf(written['spec']);
  if (kind === 'Ingress') return lastGood === undefined ? closeIngress(metadata, written) : undefined;
  if (kind !== 'HTTPRoute' && kind !== 'GRPCRoute')
    return closeTargets(head, spec, lastGood?.kind === 'BackendTLSPolicy' ? lastGood : undefined);
  const served = lastGood === undefined && !isDuplicate ? serveRules(kind, written, spec) : undefined;
  return served ?? closeGuardedRules(kind, head, spec, hasRanges(written));
}

function hasRanges(route: Fields): boolean {
  return routeRangesAnnotation in fieldsOf(fieldsOf(route['metadata'])['annotations']);
}

/** Keeps the annotations, because they may name the class and say how paths match. */
function closeIngress(names: Fields, { metadata, spec }: Fields): Resource | undefined {
  const annotations = fieldsOf(fieldsOf(metadata)['annotations']);
  const parsed = tryParse({
    apiVersion: ingressApiVersion,
    kind: 'Ingress',
    metadata: { ...names, annotations },
    spec,
  });
  return parsed?.kind === 'Ingress' ? { ...parsed, isStandIn: true } : undefined;
}

/** As in a cluster, the valid rules are served and the others fail. Returns undefined if the mistake is elsewhere. */
function serveRules(kind: RouteKind, route: Fields, spec: Fields): Resource | undefined {
  const parseRule = (rule: unknown) => tryParse({ ...route, spec: { ...spec, rules: [rule] } });
  return joinRules(
    listOf(spec['rules']).flatMap(
      (rule) =>
        parseRule(rule) ??
        listClosedMatches(kind, rule, hasRanges(route)).flatMap(
          (match) => parseRule({ matches: [match] }) ?? [],
        ),
    ),
  );
}

/**
 * Closes only the rules that may turn clients away, for those parents and hostnames that can be read.
 * @param isAll whether the route has an allow-list, which guards all of its rules
 */
function closeGuardedRules(
  kind: RouteKind,
  head: Fields,
  spec: Fields,
  isAll: boolean,
): Resource | undefined {
  const guarded = listOf(spec['rules']).filter((rule) => isAll || isGuarded(rule));
  if (guarded.length === 0) return undefined;
  // As the oldest route, it wins against the same match in its last good version.
  const metadata = { ...fieldsOf(head['metadata']), creationTimestamp: '1970-01-01T00:00:00Z' };
  const parseSpec = (fields: Fields) =>
    tryParse({ ...head, metadata, spec: fields }, { unknownFields: 'ignore' });
  const parentRefs = listOf(spec['parentRefs']).filter((parent) => parseSpec({ parentRefs: [parent] }));
  const named = listOf(spec['hostnames']).map((name) => String(name).toLowerCase());
  const hostnames = named.filter((name) => parseSpec({ parentRefs, hostnames: [name] }));
  if (named.length > 0 && hostnames.length === 0) return undefined;
  return joinRules(
    guarded
      .flatMap((rule) => listClosedMatches(kind, rule, isAll))
      .flatMap((match) => parseSpec({ parentRefs, hostnames, rules: [{ matches: [match] }] }) ?? []),
  );
}

/** @param routes versions of one route that differ only in their rules */
function joinRules(routes: readonly Resource[]): Resource | undefined {
  const [first] = routes;
  const rules = routes.flatMap(({ spec }) => listOf(fieldsOf(spec)['rules']));
  return first && ({ ...first, spec: { ...fieldsOf(first.spec), rules } } as Resource);
}

/** Returns a policy without CA certificates, so that servers get no requests unless the last good version covers them. */
function closeTargets(
  head: Fields,
  spec: Fields,
  lastGood: BackendTlsPolicyResource | undefined,
): Resource | undefined {
  // v1alpha2 has a single `targetRef`.
  const targetRefs = listOf(spec['targetRefs'] ?? spec['targetRef'])
    .map(fieldsOf)
    .flatMap(({ name, sectionName }) =>
      typeof name === 'string'
        ? [
            {
              group: '',
              kind: 'Service',
              name,
              sectionName: typeof sectionName === 'string' ? sectionName : undefined,
            },
          ]
        : [],
    )
    .filter(
      ({ name, sectionName }) =>
        !lastGood?.spec.targetRefs.some(
          (old) => old.name === name && (old.sectionName ?? sectionName) === sectionName,
        ),
    );
  if (targetRefs.length === 0) return undefined;
  // As the newest policy, it loses to a valid one for the same target.
  const metadata = { ...fieldsOf(head['metadata']), creationTimestamp: '9999-01-01T00:00:00Z' };
  const validation = { hostname: 'invalid', caCertificateRefs: [], subjectAltNames: [] };
  return { ...head, metadata, spec: { targetRefs, validation } } as unknown as Resource;
}

function tryParse(...input: Parameters<typeof parseResource>): Resource | undefined {
  const parsed = parseResource(...input);
  return parsed.ok ? parsed.resource : undefined;
}

function fieldsOf(value: unknown): Fields {
  return isRecord(value) ? value : {};
}

/** A single item counts as a list, because that is a common mistake. */
function listOf(value: unknown): readonly unknown[] {
  return [value ?? []].flat();
}

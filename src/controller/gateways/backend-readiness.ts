import type { BackendRef } from '#cluster';
import { backendsReady, type Backend, type ServedRoute } from '#gateway';
import type { GatewayLookup } from './backend-servers.ts';
import { falseCondition, type DesiredCondition } from './own-conditions.ts';

/** The backends of a route that should get clients and cannot. */
export interface BackendReadiness {
  /**
   * A sentence for each Service without a ready endpoint. Such a backend is valid, because its reference is resolved.
   */
  readonly unready: readonly string[];
  /** Whether a rule has backends and none of them serves, so that all its clients fail. */
  readonly hasUnservedRule: boolean;
}

/**
 * Finds the backends of a route that cannot serve.
 * @param nameProblemOf returns why the DNS name of a backend of type ExternalName cannot be used
 */
export function readinessOf(
  route: ServedRoute,
  backends: readonly Backend[],
  lookup: Pick<GatewayLookup, 'readyEndpointFamilies'>,
  nameProblemOf: (backend: Backend) => string | undefined,
): BackendReadiness {
  const unready = new Set<string>();
  const serving = new Set<BackendRef>();
  for (const backend of backends) {
    const { namespace, name, weight } = backend.ref;
    if (backend.kind === 'invalid' || weight === 0) continue;
    const problem = nameProblemOf(backend);
    if (problem !== undefined) unready.add(problem);
    else if (
      backend.externalName !== undefined ||
      lookup.readyEndpointFamilies(namespace, name, backend.port).size > 0
    )
      serving.add(backend.ref);
    else unready.add(`Service ${namespace}/${name} has no ready pod for port ${backend.port.port}.`);
  }
  // Each entry has the backends of one rule. An authentication server (`authRefs`) is an entry of its own, because its
  // rule fails without it.
  const rules =
    'rules' in route
      ? route.rules.flatMap((rule) =>
          rule.kind === 'supported' ? [rule.backendRefs, ...(rule.authRefs ?? []).map((ref) => [ref])] : [],
        )
      : [route.backendRefs];
  const isDead = (refs: readonly BackendRef[]): boolean =>
    refs.some(({ weight }) => weight > 0) && !refs.some((ref) => serving.has(ref));
  return { unready: [...unready], hasUnservedRule: rules.some(isDead) };
}

/**
 * Returns our own route condition for backends that cannot serve, which exists only while it is False. The Gateway API
 * has no condition for a backend without pods, and requires `ResolvedRefs` to stay True.
 * @param effect what happens to the clients of such a backend
 */
export function backendsReadyConditions(
  { unready, hasUnservedRule }: BackendReadiness,
  effect: string,
): readonly DesiredCondition[] {
  const { type, reasons } = backendsReady;
  if (unready.length > 0)
    return [
      falseCondition(
        type,
        hasUnservedRule ? reasons.noReadyPods : reasons.someNotReady,
        [...unready, effect].join(' '),
      ),
    ];
  return hasUnservedRule
    ? [falseCondition(type, reasons.invalid, 'A rule has no valid backend; see ResolvedRefs.')]
    : [];
}

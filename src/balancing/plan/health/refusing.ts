/** Keeps new clients from servers that refuse connections. It changes nothing but their weights. */
import { emptyMap, objectKey, withEdits, type Caches } from '#base';
import { avoidsRefusingServers, isNatServer } from '../checks/refusal-policy.ts';
import type { DesiredRealServer, DesiredState, DesiredVirtualService, RefusalState } from '../types.ts';

export interface RefusalInput {
  /** The servers that refuse connections, by `formatRealServerKey`. */
  readonly refusals: ReadonlyMap<string, RefusalState>;
  /** Whether the director has just dropped a server's TCP reset, so that a client may be about to repeat its SYN. */
  readonly hasDroppedResets: boolean;
}

export interface RefusalResult {
  readonly desired: DesiredState;
  /** The services in which a server has got weight 0 because it refuses connections. */
  readonly refusing: DesiredState['services'];
}

type RuleSourcesInput = Pick<DesiredState, 'ruleSources'>;

/**
 * Whether a server of this service may get weight 0 for refusing connections. FTP is exempt, because its data
 * connections need one particular server.
 */
export function canTakeOutRefusing(
  service: DesiredVirtualService,
  { ruleSources }: RuleSourcesInput,
): boolean {
  const { key, owner } = service;
  // `ruleSources.parts` has the input of each VirtualService for the iptables rules, including its FTP control ports.
  const isFtp = ruleSources.parts
    .get(objectKey(owner))
    ?.ftp?.some(({ port }) => key.kind === 'address' && key.port === port);
  return isFtp !== true && service.realServers.size > 1 && avoidsRefusingServers(service);
}

/**
 * Gives weight 0 to the servers that refuse connections, in the services that allow it.
 * @param desired with the results of health checks applied
 */
export function takeOutRefusingServers(
  desired: DesiredState,
  input: RefusalInput,
  caches: Caches,
): RefusalResult {
  if (input.refusals.size === 0 && !input.hasDroppedResets) return { desired, refusing: emptyMap };
  return caches.memo(applyRefusals, desired, input);
}

function applyRefusals(
  desired: DesiredState,
  { refusals, hasDroppedResets }: RefusalInput,
  caches: Caches,
): RefusalResult {
  const { services, ruleSources } = desired;
  const refusing = caches.map(zeroRefusingWeights, services, { refusals, ruleSources });
  return { desired: { ...desired, services: withEdits(services, refusing), hasDroppedResets }, refusing };
}

/**
 * Gives weight 0 to the servers that refuse connections. If all do, they stay in use, so that the first to recover gets
 * clients at once.
 */
function zeroRefusingWeights(
  service: DesiredVirtualService,
  _key: string,
  input: Pick<RefusalInput, 'refusals'> & RuleSourcesInput,
): DesiredVirtualService | undefined {
  if (!canTakeOutRefusing(service, input)) return undefined;
  const edits = new Map<string, DesiredRealServer>();
  let hasAcceptingServer = false;
  for (const [key, server] of service.realServers) {
    // An entry with `refuses` is no server: the director refuses its clients on purpose.
    if (server.config.weight === 0 || server.refuses) continue;
    const refusal = isNatServer(server) ? input.refusals.get(key) : undefined;
    if (refusal === undefined) hasAcceptingServer = true;
    else edits.set(key, { ...server, config: { ...server.config, weight: 0 }, refusal });
  }
  if (!hasAcceptingServer || edits.size === 0) return undefined;
  return { ...service, realServers: new Map([...service.realServers, ...edits]) };
}

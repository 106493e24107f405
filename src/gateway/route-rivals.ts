import { commonHostnames, hostsAbove } from './hostnames.ts';

interface HostRoute {
  readonly kind: string;
  readonly hostnames?: readonly string[];
}

/**
 * An HTTPRoute and a GRPCRoute of one listener have no host name in common: the first one keeps it, and the other is refused.
 * @param routes in their order: the oldest first
 * @returns for each route that is refused, the one that it loses to
 */
export function findRivals<Route extends HostRoute>(
  routes: readonly Route[],
  ofListener: string | undefined,
): ReadonlyMap<Route, Route> {
  const rivals = new Map<Route, Route>();
  const isGrpc = ({ kind }: Route) => kind === 'GRPCRoute';
  const isHttp = ({ kind }: Route) => kind === 'HTTPRoute';
  if (!routes.some(isGrpc) || !routes.some(isHttp)) return rivals;
  const ofGrpc = new HostClaims<Route>();
  const ofHttp = new HostClaims<Route>();
  for (const route of routes.filter((one) => isGrpc(one) || isHttp(one))) {
    const [own, others] = isGrpc(route) ? [ofGrpc, ofHttp] : [ofHttp, ofGrpc];
    const hostnames = commonHostnames(ofListener, route.hostnames ?? []);
    const [rival] = hostnames.flatMap((hostname) => others.findOwner(hostname) ?? []);
    if (rival !== undefined) rivals.set(route, rival);
    else for (const hostname of hostnames) own.add(hostname, route);
  }
  return rivals;
}

/** Who has which host names. Finds names that overlap without a look at all of them. */
class HostClaims<Owner> {
  readonly #names = new Map<string, Owner>();
  /** By the wider names. */
  readonly #below = new Map<string, Owner>();

  add(hostname: string, owner: Owner): void {
    this.#names.set(hostname, owner);
    for (const above of hostsAbove(hostname)) this.#below.set(above, owner);
  }

  findOwner(hostname: string): Owner | undefined {
    const [wider] = hostsAbove(hostname).flatMap((above) => this.#names.get(above) ?? []);
    return wider ?? this.#below.get(hostname);
  }
}

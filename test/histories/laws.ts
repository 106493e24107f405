/** The three laws of failover, judged by real connections. README.md lists the faults under which a law is not judged. */
import { pairGateway } from '../kernel/director-pair.ts';
import type { ServiceName, World } from './history.ts';
import { nextHop, type Site } from './site.ts';

/** Returns a sentence for each violation. */
export async function findViolations(world: World, site: Site): Promise<string[]> {
  if (world.faults.has('partition')) return [];
  const addresses = site.observeAddresses();
  const holdersOf = (ip: string): number[] =>
    [...addresses].flatMap(([one, ips]) => (ips.includes(ip) ? [one] : []));
  const ofServices = await Promise.all(
    world.services.map(async (service) => {
      const holders = holdersOf(site.vipOf(service));
      const outcomes = await askClients(world, site, service, holders);
      const isServed = outcomes.every((outcome) => outcome === 'answered');
      const found = [
        evaluateService(world, service, isServed),
        judgeOwners(world, holders, world.isRouted(service)),
        judgeStatus(world, site, service, { isServed, holders }),
      ];
      const seen = `on [${holders.join()}], clients: ${[...new Set(outcomes)].join()}`;
      return found.flatMap((violation) =>
        violation === undefined ? [] : [`${service} (${seen}): ${violation}`],
      );
    }),
  );
  const gateway =
    world.setUp.forwarding === 'NAT' ? judgeOwners(world, holdersOf(pairGateway), false) : undefined;
  return [...ofServices.flat(), ...(gateway === undefined ? [] : [`the gateway address: ${gateway}`])];
}

/**
 * A router sends clients to each director whose BGP speaker runs and announces the VIP. Plain NAT has one next hop. The
 * path through a killed director is not tried: it stays for a minute, with a table that follows no change.
 */
export async function askClients(
  world: World,
  site: Site,
  service: ServiceName,
  holders: number[],
  port = 80,
): Promise<string[]> {
  if (!world.isRouted(service) || site.gatewayAddresses.includes(nextHop))
    return site.ask(service, undefined, port);
  const paths = holders.filter((director) => !world.has(director, 'frozen', 'unplugged', 'killed'));
  if (paths.length === 0) return ['no route'];
  return (await Promise.all(paths.map((director) => site.ask(service, director, port)))).flat();
}

/** If any director can serve a VIP, clients are served. */
function evaluateService(world: World, service: ServiceName, isServed: boolean): string | undefined {
  const able = world.directors.filter((director) => world.canServe(director, service));
  return isServed || able.length === 0 ? undefined : `director ${able.join(' and ')} could serve`;
}

/** After healing, each VIP has one owner. A routed VIP is on every director. */
function judgeOwners(world: World, holders: readonly number[], isRouted: boolean): string | undefined {
  const expected = isRouted ? world.directors.length : 1;
  if (world.faults.size > 0 || holders.length === expected) return undefined;
  return `it is on ${holders.length} directors instead of ${expected}`;
}

/** Some running director says Ready for a service exactly when its clients are served. */
function judgeStatus(
  world: World,
  site: Site,
  service: ServiceName,
  { isServed, holders }: { isServed: boolean; holders: readonly number[] },
): string | undefined {
  // No status speaks for a kernel whose director is not running.
  if (holders.some((director) => world.unattended.includes(director))) return undefined;
  const ready = world.directors.filter(
    (director) =>
      world.isAwake(director) &&
      site.statusOf(director)?.virtualServices.some((one) => one.object.name === service && one.ready) ===
        true,
  );
  if (isServed) return ready.length > 0 ? undefined : 'no director says Ready';
  // A director learns from its default route where routers reach it, and histories draw none.
  const wrong = ready
    .filter((director) => !(world.isRouted(service) && world.has(director, 'unplugged')))
    // The VIP could be of a second subnet on the outsider's LAN.
    .filter((director) => service !== 'second' || director !== world.setUp.outsider);
  return wrong.length === 0 ? undefined : `director ${wrong.join(' and ')} says Ready`;
}

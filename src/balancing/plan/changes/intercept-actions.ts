import { singleAddressCidr } from '#base';
import type { Interception, HostWideRules } from '#host-network/pure';
import { formatVirtualServiceKey } from '#ipvs/pure';
import { overlappingExemptions } from '../host/interceptions.ts';
import type { ChangesInput, DesiredInterception } from '../types.ts';

type Input = Pick<ChangesInput, 'desired' | 'observed' | 'isComplete'>;

const serviceKeyOf = ({ family, mark }: Pick<Interception, 'family' | 'mark'>): string =>
  formatVirtualServiceKey({ kind: 'mark', family, mark });

/**
 * Adds the iptables rules of the intercepting services. Such a service has no VIP: it takes routed traffic for whole
 * networks by a firewall mark, for example for transparent caches. Unlike other rules, these follow the health of the
 * real servers.
 */
export function withInterceptions(rules: HostWideRules, input: Input): HostWideRules {
  const { desired, observed, isComplete } = input;
  const desiredInterceptions = desired.acceptedServices.interceptions.map(
    ({ whenUnavailable, ...traffic }) => ({
      ...traffic,
      action: chooseAction(serviceKeyOf(traffic), whenUnavailable, input),
    }),
  );
  // A service that is no longer desired keeps its rules while it is in the kernel. It drains only once all objects have
  // been read (`isComplete`), because until then it may merely be unread.
  const leavingInterceptions = (observed.packetRules?.interceptions ?? [])
    .filter(
      (interception) =>
        !desired.services.has(serviceKeyOf(interception)) && observed.table.has(serviceKeyOf(interception)),
    )
    .map((interception): Interception => (isComplete ? { ...interception, action: 'Drain' } : interception));
  const allInterceptions = [...desiredInterceptions, ...leavingInterceptions];
  if (allInterceptions.length === 0) return rules;
  // The real servers of all intercepting services are exempt from every interception. Otherwise two groups of caches
  // could pass a request back and forth.
  const serverAddresses = allInterceptions
    .flatMap((interception) => [
      desired.services.get(serviceKeyOf(interception)),
      observed.table.get(serviceKeyOf(interception)),
    ])
    .flatMap((service) =>
      [...(service?.realServers.values() ?? [])].map(({ key }) => singleAddressCidr(key.rip)),
    );
  const interceptions = allInterceptions.map((interception) => ({
    ...interception,
    exemptSources: overlappingExemptions(interception.sources, [
      ...interception.exemptSources,
      ...serverAddresses,
    ]),
    exemptDestinations: overlappingExemptions(interception.destinations, [
      ...interception.exemptDestinations,
      ...serverAddresses,
    ]),
  }));
  return { ...rules, interceptions };
}

/**
 * Chooses what happens to new connections. With a usable server, IPVS gets them (`Serve`). Without one, they are
 * rejected (`Refuse`) or routed past IPVS (`Drain`, `Route`). With `Drain`, IPVS still gets the packets of open
 * connections. With `Route`, it gets no packets.
 */
function chooseAction(
  key: string,
  whenUnavailable: DesiredInterception['whenUnavailable'],
  { desired, observed }: Input,
): Interception['action'] {
  const servers = [...(desired.services.get(key)?.realServers.values() ?? [])];
  if (servers.some(({ config, intent }) => config.weight > 0 && intent === 'Serving')) return 'Serve';
  if (whenUnavailable === 'Refuse') return 'Refuse';
  return (observed.table.get(key)?.realServers.size ?? 0) > 0 ? 'Drain' : 'Route';
}

import { networkOfHost } from '#base';
import type { Interception, HostWideRules } from '#host-network/pure';
import { formatVirtualServiceKey } from '#ipvs/pure';
import { exemptionsIn } from '../host/interceptions.ts';
import type { ChangesInput, DesiredInterception } from '../types.ts';

type Input = Pick<ChangesInput, 'desired' | 'observed' | 'isComplete'>;

const keyOf = ({ family, mark }: Pick<Interception, 'family' | 'mark'>): string =>
  formatVirtualServiceKey({ kind: 'mark', family, mark });

/** Adds the rules of the services with networks. Unlike other rules, they follow the health of the real servers. */
export function withInterceptions(rules: HostWideRules, input: Input): HostWideRules {
  const { desired, observed, isComplete } = input;
  const wanted = desired.acceptedServices.interceptions.map(({ whenUnavailable, ...traffic }) => ({
    ...traffic,
    action: chooseAction(keyOf(traffic), whenUnavailable, input),
  }));
  const leaving = (observed.packetRules?.interceptions ?? [])
    .filter((one) => !desired.services.has(keyOf(one)) && observed.table.has(keyOf(one)))
    .map((one): Interception => (isComplete ? { ...one, action: 'Drain' } : one));
  const all = [...wanted, ...leaving];
  if (all.length === 0) return rules;
  // The caches of all services are exempt from each, or two clusters could pass a request back and forth.
  const caches = all
    .flatMap((one) => [desired.services.get(keyOf(one)), observed.table.get(keyOf(one))])
    .flatMap((service) =>
      [...(service?.realServers.values() ?? [])].map(({ key }) => networkOfHost(key.rip)),
    );
  const interceptions = all.map((one) => ({
    ...one,
    exemptSources: exemptionsIn(one.sources, [...one.exemptSources, ...caches]),
    exemptDestinations: exemptionsIn(one.destinations, [...one.exemptDestinations, ...caches]),
  }));
  return { ...rules, interceptions };
}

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

/**
 * Converts the BGP advertisements of a MetalLB pool into its `announce.routed`. A `Note` tells the user what differs
 * after the import: `notImportedNote` is for a setting that is lost, and `behaviourChangeNote` for one that behaves
 * differently.
 */
import { ipFamily, isEqualJson, tryParseIpAddress, type IpRange } from '#base';
import { behaviourChangeNote, notImportedNote, quote, type Note } from '../notes.ts';
import { BgpFields } from './bgp-fields.ts';
import type { Advertisement, MetalLbConfiguration, Route } from './configuration.ts';
import type { Field } from './field.ts';

const noAggregation = 'Directors announce each VIP by itself. Aggregate on the router.';
/** What to tell the user about each field of an advertisement that has no equivalent. */
const advice = {
  aggregationLength: noAggregation,
  aggregationLengthV6: noAggregation,
  nodeSelectors: 'Every director announces the pool to its peers. Set nodeSelector of the BGPPeers.',
  serviceSelectors: 'All VIPs of a pool are announced. Give the other Services a pool of their own.',
};

/** Reads how a BGP advertisement announces its pools, and returns notes about the fields that are not imported. */
export function readRoute(
  spec: Field,
  keysReadByCaller: readonly string[] = [],
): { readonly route: Route; readonly notes: readonly Note[] } {
  const fields = new BgpFields(spec);
  for (const key of keysReadByCaller) fields.get(key);
  const route = {
    peers: fields.get('peers').texts(),
    communities: fields.get('communities').items(),
    localPreference: fields.number('localPref'),
  };
  return { route, notes: fields.noteUnread(advice, { aggregationLength: 32, aggregationLengthV6: 128 }) };
}

/** @param ranges the addresses of the pool */
export function convertRoutes(
  advertisements: readonly Advertisement[],
  ranges: readonly IpRange[],
  { peers: allPeers, communities: aliases }: MetalLbConfiguration,
): { readonly routed: object; readonly notes: readonly Note[] } {
  const routes = advertisements.flatMap((advertisement) => advertisement.routes);
  const notes: Note[] = [];
  const resolve = (field: Field): readonly string[] => {
    const value = (aliases.get(field.text()) ?? field.text()).replace(/^large:/, '');
    if (/^\d+(?::\d+){1,2}$/.test(value)) return [value];
    notes.push(
      notImportedNote(field.at, `The community ${quote(value)} is not in this file. Import them together.`),
    );
    return [];
  };
  const attributes = routes.map(
    (route) => [route.communities.flatMap(resolve), route.localPreference] as const,
  );
  const communities = [...new Set(attributes.flatMap(([routeCommunities]) => routeCommunities))];
  const preferences = [...new Set(routes.flatMap(({ localPreference }) => localPreference ?? []))];
  const goesToAllPeers = routes.length === 0 || routes.some(({ peers }) => peers.length === 0);
  const areDifferent = (parts: readonly unknown[]): boolean =>
    parts.some((part) => !isEqualJson(part, parts[0]));
  const peerNames = [...new Set(routes.flatMap(({ peers }) => peers))];
  const peerFamilies = allPeers
    .filter(({ name }) => goesToAllPeers || peerNames.includes(name))
    .map(({ spec }) => tryParseIpAddress(String(new BgpFields(spec).get('peerAddress').value)))
    .flatMap((ip) => (ip === undefined ? [] : ipFamily(ip)));
  // MetalLB's FRR mode can announce both IP families in one session. Directors need a peer of each family.
  const missingFamily = ranges
    .map(({ first }) => ipFamily(first))
    .find((family) => !peerFamilies.includes(family));
  const messages = [
    peerFamilies.length > 0 &&
      missingFamily !== undefined &&
      `The ${missingFamily} addresses of the pool are not announced, because a session carries one IP family. Add a BGPPeer with the router's ${missingFamily} address.`,
    allPeers.length === 0 &&
      'No peer is in this file. Create a BGPPeer, or run your own speaker (docs/guides/bgp.md).',
    (preferences.length > 1 ||
      (areDifferent(routes.map(({ peers }) => peers.toSorted())) && areDifferent(attributes))) &&
      'All peers of a pool get the same communities and local preference, so its advertisements are merged.',
  ];
  return {
    routed: {
      peers: goesToAllPeers ? undefined : peerNames,
      communities: communities.length > 0 ? communities : undefined,
      localPreference: preferences[0],
    },
    notes: [
      ...notes,
      ...messages.flatMap((message) =>
        message === false ? [] : advertisements.map(({ at }) => behaviourChangeNote(at, message)),
      ),
    ],
  };
}

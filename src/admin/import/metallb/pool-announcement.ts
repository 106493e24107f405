/**
 * Converts the MetalLB advertisements of a pool into its `announce`. Notes tell the user where the result differs:
 * `notImportedNote` for what it lacks, and `behaviourChangeNote` for what behaves differently.
 */
import { matchesLabels, type LabelSelector } from '#api';
import type { IpRange } from '#base';
import { behaviourChangeNote, notImportedNote, quote, infoNote, type Note } from '../notes.ts';
import { convertRoutes } from './bgp-routes.ts';
import type { Advertisement, MetalLbConfiguration, MetalLbPool } from './configuration.ts';
import { selectsAll, uniteSelectors } from './selectors.ts';

export function isAdvertisedBy(
  { name, labels }: MetalLbPool,
  { pools, poolSelectors }: Advertisement,
): boolean {
  return (
    pools.length + poolSelectors.length === 0 ||
    pools.some((pool) => pool.name === name) ||
    poolSelectors.some((selector) => matchesLabels(selector, labels))
  );
}

/** @param advertisements those of this pool */
export function convertAnnouncement(
  pool: MetalLbPool,
  ranges: readonly IpRange[],
  advertisements: readonly Advertisement[],
  configuration: MetalLbConfiguration,
): { readonly announce: object; readonly notes: readonly Note[] } {
  const { layer2 = [], bgp = [] } = Object.groupBy(advertisements, ({ protocol }) => protocol);
  const name = quote(pool.name);
  if (layer2.length > 0) {
    const [allowed, preferred] = [convertAllowedNodes(layer2), convertPreferredNodes(layer2)];
    const bothProtocolsMessage = `BGP for the pool ${name}, which has L2 too. A pool has one of announce.l2 and announce.routed.`;
    return {
      announce: { l2: { allowedNodes: allowed.selector, preferredNodes: preferred.selector } },
      notes: [
        ...allowed.notes,
        ...preferred.notes,
        ...bgp.map(({ at }) => notImportedNote(at, bothProtocolsMessage)),
      ],
    };
  }
  if (bgp.length > 0) {
    const { routed, notes } = convertRoutes(bgp, ranges, configuration);
    return { announce: { routed }, notes };
  }
  // A pool without an advertisement often has a node's own address, which no other host may announce.
  const message =
    `No advertisement in this file selects the pool ${name}, so it is served only where a director's host has the ` +
    'address already. If an advertisement is missing, import them together, or set announce.l2.';
  return { announce: { none: {} }, notes: [behaviourChangeNote(pool.at, message)] };
}

interface NodeSelection {
  readonly selector?: LabelSelector;
  readonly notes: readonly Note[];
}

function convertAllowedNodes(advertisements: readonly Advertisement[]): NodeSelection {
  if (advertisements.some(({ nodeSelectors }) => nodeSelectors.length === 0)) return { notes: [] };
  const selector = uniteSelectors(advertisements.flatMap(({ nodeSelectors }) => nodeSelectors));
  const note = (makeNote: typeof infoNote, message: string) =>
    advertisements.map(({ at }) => makeNote(at, message));
  if (selector === undefined) {
    const advice =
      'A pool has one selector. Give these nodes a common label, and set announce.l2.allowedNodes.';
    return {
      notes: note(notImportedNote, `nodeSelectors, so every director may announce the pool. ${advice}`),
    };
  }
  if (selectsAll(selector)) return { notes: [] };
  return {
    selector,
    notes: note(infoNote, 'Only directors announce, so two of the selected nodes should be directors.'),
  };
}

function convertPreferredNodes(advertisements: readonly Advertisement[]): NodeSelection {
  const preferencesByWeight = advertisements
    .flatMap(({ preferredNodeSelectors }) => preferredNodeSelectors)
    .toSorted((a, b) => b.weight - a.weight);
  const [first] = preferencesByWeight;
  if (first === undefined) return { notes: [] };
  const heaviest = preferencesByWeight.filter(({ weight }) => weight === first.weight);
  const unitedSelector = uniteSelectors(heaviest.map(({ selector }) => selector));
  const isLossless = unitedSelector !== undefined && heaviest.length === preferencesByWeight.length;
  const message =
    'Nodes are preferred or not, so only the preferredNodeSelectors with the highest weight count.';
  return {
    selector: unitedSelector ?? first.selector,
    notes: advertisements.flatMap(({ at, preferredNodeSelectors }) =>
      isLossless || preferredNodeSelectors.length === 0 ? [] : [behaviourChangeNote(at, message)],
    ),
  };
}

/**
 * Decides which denials of a firewall our traffic passes, from the firewall's own rules. docs/guides/firewalls.md
 * states the rule.
 *
 * A catch-all denies whatever earlier rules have left. It may name an interface, TCP or UDP, the state NEW, the flag SYN
 * or a rate. Any other denial is a ban, and holds.
 */
import type { IpFamily } from '#base';
import {
  coversInterfaces,
  isSelective,
  listClauses,
  listInterfaces,
  namesPort,
  selects,
  shareInterface,
  sharePath,
  type Clause,
  type RootChain,
  type Step,
} from './clauses.ts';
import { allDestinations, intersect, narrow, subtract, unite, type Destinations } from './destinations.ts';
import {
  isBareDenial,
  isGate,
  isOpeningJump,
  parseForeignRule,
  unreadableOld,
  type Condition,
} from './foreign-rule.ts';
import { rulesOf, type ForeignTable } from './foreign-tables.ts';

/** Where our traffic is accepted, so that it passes a catch-all. */
interface Opening {
  readonly catchAll: Clause;
  /** The rule before which our jumps stand. */
  readonly place: Step;
  /** The catch-all's matches of interface and protocol, each with a space at its end. */
  readonly scope: string;
  /** The destinations whose new clients are left to the firewall. */
  readonly withheld: Destinations;
}

export interface Firewall {
  readonly clauses: readonly Clause[];
  /** The DROP or REJECT without matches in the built-in chain, which all our traffic passes. */
  readonly end: Clause | undefined;
  /** The clauses before that end. */
  readonly reachable: readonly Clause[];
  readonly dropsByPolicy: boolean;
  /** Those of the other catch-alls. */
  readonly openings: readonly Opening[];
}

/** The foreign rules of INPUT, in the families that have any that deny clients. */
export type InputFirewalls = Readonly<Partial<Record<IpFamily, Firewall | undefined>>>;

/** Those of the iptables backend that we do not use, and so cannot open. */
export interface OtherFirewalls {
  readonly backend: 'legacy' | 'nft';
  readonly firewalls: InputFirewalls;
}

export function readFirewall(table: ForeignTable, root: RootChain): Firewall {
  const { clauses, hasAccept } = listClauses(table, root);
  // Without any ACCEPT, only its side of our first rule tells an inserted block from an appended catch-all.
  const guard = rulesOf(table, root).findIndex(({ text }) => text === '-j LVS-GUARD');
  const isFirst = ({ isBehindAccept, path }: Clause): boolean =>
    hasAccept ? !isBehindAccept : (path[0]?.index ?? 0) < guard;
  const end = clauses.find(
    (one) => one.path.every(({ rule }) => isBareDenial(rule)) && (root === 'OUTPUT' || !isFirst(one)),
  );
  const reachable = end === undefined ? clauses : clauses.slice(0, clauses.indexOf(end));
  const hasOld = clauses.some(isOld);
  const catchAlls = new Map<Clause, Destinations>();
  for (const one of reachable.filter((each) => each.verdict === 'Deny' && !isFirst(each))) {
    const withheld =
      (hasOld ? recallWithheld(one, clauses, table) : undefined) ??
      (isCatchAll(one) ? findWithheld(one, clauses) : undefined);
    if (withheld !== undefined) catchAlls.set(one, withheld);
  }
  const openings = [...catchAlls.keys()].flatMap((one) => findOpening(one, reachable, catchAlls) ?? []);
  return { clauses, end, reachable, dropsByPolicy: table.dropping.has(root), openings };
}

/** A chain that returns some packets and denies the rest is a filter, and so a ban. */
export function isCatchAll({ verdict, conditions, isBehindReturn }: Clause): boolean {
  const isBroad = (one: Condition): boolean => {
    if (one.on === '-p') return one.isNegated || one.value === 'tcp' || one.value === 'udp';
    return one.on === 'clients' ? one.value === 'Rate' : one.on !== 'ports' && one.on !== 'destination';
  };
  return verdict === 'Deny' && !isBehindReturn && conditions.every(isBroad);
}

/** Lists the ACCEPTs and RETURNs that take clients out of a denial's way. A RETURN skips only the rest of its chain. */
export function listSparing(denial: Clause, earlier: readonly Clause[]): readonly Clause[] {
  return earlier.filter(
    (one) =>
      one.verdict === 'Accept' || (one.verdict === 'Return' && sharePath(one, denial, one.path.length - 1)),
  );
}

/** The destinations for which a clause takes all clients of a denial. */
function findSparedWholly(sparing: Clause, denial: Clause): Destinations {
  return isSelective(sparing) || !coversInterfaces(sparing, denial)
    ? []
    : subtract(sparing.destinations, sparing.partlyReturned);
}

/** Whether a clause takes all clients of some unknown ports. It chooses no clients, and so is no allow-list. */
function sparesUnknownPorts(sparing: Clause, denial: Clause): boolean {
  return (
    selects(sparing, 'SomePorts') &&
    !selects(sparing, 'Sources', 'OtherSources', 'Rate', 'Unknown') &&
    coversInterfaces(sparing, denial) &&
    sparing.partlyReturned.length === 0
  );
}

export const opensPort = (one: Clause): boolean => one.verdict === 'Accept' && namesPort(one);

/**
 * The destinations for which the firewall chooses its clients, or opens a port only behind the catch-all. Those that it
 * opens to everybody are not among them, because an ACCEPT for the state NEW misses our untracked packets.
 */
function findWithheld(catchAll: Clause, clauses: readonly Clause[]): Destinations {
  const index = clauses.indexOf(catchAll);
  const sparing = listSparing(catchAll, clauses.slice(0, index)).filter(
    (one) => !sparesUnknownPorts(one, catchAll),
  );
  const choosing = listInterfaces(catchAll).some(({ isNegated }) => isNegated)
    ? [catchAll]
    : [...sparing, ...clauses.slice(index).filter(opensPort)];
  return subtract(
    intersect(unite(choosing.map(({ destinations }) => destinations)), catchAll.destinations),
    sparing.flatMap((one) => findSparedWholly(one, catchAll)),
  );
}

const isOldStep = ({ rule }: Step): boolean => rule.modules.includes(unreadableOld);
const isOld = ({ path }: Clause): boolean => path.some(isOldStep);

/**
 * Our jumps before a denial record what was decided while iptables still showed all matches: that it is a catch-all,
 * and in their gates what it withholds. That stands in for the old rules, and the others can only withhold more.
 * @returns undefined unless it is a catch-all with such jumps
 */
function recallWithheld(
  denial: Clause,
  clauses: readonly Clause[],
  table: ForeignTable,
): Destinations | undefined {
  const jumps = denial.path.flatMap(({ chain, index }) => {
    const rules = rulesOf(table, chain);
    let start = index;
    while (table.isOwn(rules[start - 1]?.target ?? '')) start--;
    return rules.slice(start, index).filter(isOpeningJump);
  });
  const conditions = denial.path.flatMap((step) =>
    step.rule.conditions.filter(({ on }) => on !== 'clients' || !isOldStep(step)),
  );
  if (jumps.length === 0 || !isCatchAll({ ...denial, conditions })) return undefined;
  const gated = jumps
    .flatMap(({ target }) => (isGate(target) ? (table.ownChains.get(target) ?? []) : []))
    .filter((text) => text.endsWith(' -j RETURN'))
    .map((text) => parseForeignRule(text).conditions.reduce(narrow, allDestinations));
  return unite([
    ...gated,
    findWithheld(
      denial,
      clauses.filter((one) => one === denial || !isOld(one)),
    ),
  ]);
}

/**
 * Finds the depth in its path at which a denial can be passed. That is the built-in chain, unless the chains on the way
 * have rules that clients must meet first.
 */
export function findDepth(
  denial: Clause,
  earlier: readonly Clause[],
  isPassed: (other: Clause) => boolean,
): number {
  return denial.path.findIndex((_, depth) =>
    earlier.every((one) => !sharePath(one, denial, depth + 1) || one.verdict === 'Accept' || isPassed(one)),
  );
}

/** @param catchAlls with what each withholds */
function findOpening(
  catchAll: Clause,
  clauses: readonly Clause[],
  catchAlls: ReadonlyMap<Clause, Destinations>,
): Opening | undefined {
  const index = clauses.indexOf(catchAll);
  const openOver = (isNoise: (ban: Clause) => boolean): Opening | undefined => {
    const isPassed = (one: Clause): boolean =>
      one.verdict === 'Deny' && (catchAlls.has(one) || isNoise(one)) && coversInterfaces(one, catchAll);
    return openAt(findDepth(catchAll, clauses.slice(0, index), isPassed), catchAll, clauses, catchAlls);
  };
  // Before they log, closing chains often drop noise, such as NetBIOS. Withholding those ports has the same effect. If a
  // ban leads to the chain too, no jump can stand in it, so even the ports that it denies to some clients are withheld.
  return openOver((ban) => namesPort(ban) && !isSelective(ban)) ?? openOver(namesPort);
}

function openAt(
  depth: number,
  catchAll: Clause,
  clauses: readonly Clause[],
  catchAlls: ReadonlyMap<Clause, Destinations>,
): Opening | undefined {
  const index = clauses.indexOf(catchAll);
  const [place, scope] = [catchAll.path[depth], formatScope(catchAll.conditions)];
  if (place === undefined || scope === undefined) return undefined;
  // An accepted packet skips all later rules, also if it has entered the chain by another way.
  const skipped = clauses.filter((one, at) => {
    if (one.verdict !== 'Deny' || !shareInterface(one, catchAll)) return false;
    if (at >= index && catchAlls.has(one)) return true;
    const isThere = one.path.some(({ rule }) => rule === place.rule);
    return isThere && (at < index || !sharePath(one, catchAll, depth + 1));
  });
  if (skipped.some((one) => !catchAlls.has(one) && !namesPort(one))) return undefined;
  const withheld = unite(skipped.map((one) => catchAlls.get(one) ?? one.destinations));
  return { catchAll, place, scope, withheld: intersect(withheld, catchAll.destinations) };
}

/** @returns undefined if the conditions name two interfaces or protocols, which one rule cannot */
function formatScope(conditions: readonly Condition[]): string | undefined {
  const matches = (['-i', '-o', '-p'] as const).map((option) => [
    ...new Set(
      conditions.flatMap((one) =>
        one.on === option ? `${one.isNegated ? '! ' : ''}${option} ${one.value} ` : [],
      ),
    ),
  ]);
  return matches.some(({ length }) => length > 1) ? undefined : matches.flat().join('');
}

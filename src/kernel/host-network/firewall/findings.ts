/** Finds the destinations whose clients a firewall treats otherwise than its owner probably expects. */
import { findDepth, isCatchAll, listSparing, opensPort, type Firewall } from './catch-alls.ts';
import { isSelective, listInterfaces, matchesInterface, namesPort, selects, type Clause } from './clauses.ts';
import {
  allDestinations,
  intersect,
  intersects,
  subtract,
  unite,
  type Destinations,
} from './destinations.ts';

export interface Finding {
  readonly reason: 'FirewallClosed' | 'FirewallRestricts' | 'FirewallBypassed';
  readonly destinations: Destinations;
  /** The interface on which the clients arrive. */
  readonly device: string;
  /** Whether it also concerns the VIPs of other interfaces. */
  readonly isForAllVips: boolean;
  /** The rule or policy that denies, as `iptables -S` prints it. */
  readonly denial: string;
  /** The rule that spares some clients. */
  readonly choice?: string;
  /** The arguments of iptables that put a rule before the denial, and behind the bans. */
  readonly insertion: string;
  /** Whether the denial is a ban only as long as no ACCEPT precedes it. */
  readonly becomesCatchAll: boolean;
}

interface Arrival {
  readonly firewall: Firewall;
  readonly device: string;
  /** Whether the director lets clients pass catch-alls. */
  readonly isOpening: boolean;
}

const policy: Clause = {
  verdict: 'Deny',
  path: [],
  conditions: [],
  destinations: allDestinations,
  thinned: [],
  isBehindReturn: false,
  isBehindAccept: true,
};

const destinationsOfAll = (clauses: readonly Clause[]): Destinations =>
  unite(clauses.map((one) => one.destinations));

/** Follows the clients of one interface through INPUT. */
export function listFindings(arrival: Arrival): readonly Finding[] {
  const { firewall, device, isOpening } = arrival;
  const last = firewall.end ?? (firewall.dropsByPolicy ? policy : undefined);
  const findings: Finding[] = [];
  const decided: Destinations[number][] = [];
  for (const [index, clause] of [...firewall.reachable, ...(last === undefined ? [] : [last])].entries()) {
    if (clause.verdict === 'Accept') decided.push(...findTaken(clause, device));
    if (
      clause.verdict !== 'Deny' ||
      !matchesInterface(clause, device) ||
      selects(clause, 'Sources', 'Rate', 'Unknown')
    )
      continue;
    const sparing = listSparing(clause, firewall.reachable.slice(0, index));
    const returning = clause === policy ? [] : sparing.filter(({ verdict }) => verdict === 'Return');
    const hit = subtract(
      subtract(clause.destinations, decided),
      returning.flatMap((one) => findTaken(one, device)),
    );
    if (hit.length === 0) continue;
    const accepting = sparing.filter((one) => one.verdict === 'Accept' && intersects(one.destinations, hit));
    const filtering = selects(clause, 'OtherSources') ? [...returning, clause] : returning;
    const meeting = { denial: clause, index, hit, accepting, filtering };
    const described = { device, isForAllVips: false, ...describeDenial(meeting, arrival) };
    for (const found of clause === last && isOpening
      ? listBypassed(meeting, device)
      : listDenied(meeting, arrival))
      if (found.destinations.length > 0) findings.push({ ...described, ...found });
    decided.push(...subtract(clause.destinations, destinationsOfAll(filtering)));
  }
  return findings;
}

/** The destinations for which a clause takes all clients of an interface. */
function findTaken(clause: Clause, device: string): Destinations {
  return isSelective(clause) || !matchesInterface(clause, device)
    ? []
    : subtract(clause.destinations, clause.thinned);
}

/** A denial, and the clients that get to it. */
interface Meeting {
  readonly denial: Clause;
  readonly index: number;
  readonly hit: Destinations;
  /** The ACCEPTs before it. */
  readonly accepting: readonly Clause[];
  /** What lets some clients go on to later rules. */
  readonly filtering: readonly Clause[];
}

type Found = Pick<Finding, 'reason' | 'destinations' | 'choice'> & Partial<Finding>;

function listBypassed({ hit, accepting }: Meeting, device: string): readonly Found[] {
  return accepting.filter(namesPort).map((one) => {
    const isBySource = selects(one, 'Sources', 'OtherSources') || !matchesInterface(one, device);
    const limited = isBySource ? one.destinations : intersect(one.destinations, unite([one.thinned]));
    return { reason: 'FirewallBypassed', destinations: intersect(hit, limited), choice: quote(one) };
  });
}

function listDenied(
  { denial, index, hit, accepting, filtering }: Meeting,
  { firewall, isOpening }: Arrival,
): readonly Found[] {
  const opening = isOpening ? firewall.openings.find(({ catchAll }) => catchAll === denial) : undefined;
  const denied = opening === undefined ? hit : intersect(hit, opening.withheld);
  const byInterface = listInterfaces(denial).some(({ isNegated }) => isNegated) ? [denial] : [];
  const choosing = [...accepting, ...byInterface, ...filtering];
  const found: Found[] = [
    { reason: 'FirewallClosed', destinations: subtract(denied, destinationsOfAll(choosing)) },
  ];
  if (denial.conditions.some(({ on }) => on === 'destination') || namesPort(denial)) return found;
  const openedLater = destinationsOfAll(firewall.clauses.slice(index).filter(opensPort));
  let unnamed = subtract(denied, destinationsOfAll(choosing.filter(namesPort)));
  for (const one of choosing.filter((each) => !namesPort(each))) {
    const chosen = intersect(unnamed, one.destinations);
    if (chosen.length === 0) continue;
    const restricts = { reason: 'FirewallRestricts', choice: quote(one) } as const;
    const isFilter = filtering.includes(one);
    found.push({ ...restricts, destinations: subtract(chosen, openedLater), isForAllVips: !isFilter });
    // A filter, such as one against floods, is meant to precede the ACCEPT for a port.
    if (!isFilter) found.push({ ...restricts, destinations: intersect(chosen, openedLater) });
    unnamed = subtract(unnamed, one.destinations);
  }
  return found;
}

function describeDenial(
  { denial, index }: Meeting,
  { firewall, isOpening }: Arrival,
): Pick<Finding, 'denial' | 'insertion' | 'becomesCatchAll'> {
  const place =
    denial.path[
      findDepth(denial, firewall.reachable.slice(0, index), (one) => !isSelective(one) && namesPort(one))
    ];
  return {
    denial: quote(denial),
    insertion: place === undefined ? '-A INPUT' : `-I ${place.chain} ${place.index + 1}`,
    becomesCatchAll: isOpening && isCatchAll(denial) && !denial.isBehindAccept,
  };
}

/** Prints the last rule on the path that has a match, because a chain that only accepts or drops says little. */
function quote({ path }: Clause): string {
  const step = path.findLast(({ rule }) => rule.conditions.length > 0) ?? path.at(-1);
  return step === undefined ? '-P INPUT DROP' : `-A ${step.chain} ${step.rule.text}`;
}

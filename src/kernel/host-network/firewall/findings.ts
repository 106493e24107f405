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
  readonly reason: 'FirewallClosed' | 'FirewallRestricts' | 'FirewallBypassed' | 'FirewallPassed';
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
  partlyReturned: [],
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
      selects(clause, 'Sources', 'Rate', 'SomePorts', 'Unknown')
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
    const reached = { denial: clause, index, hit, accepting, filtering };
    const described = { device, isForAllVips: false, ...describeDenial(reached, arrival) };
    for (const found of clause === last && isOpening
      ? listBypassed(reached, device)
      : listDenied(reached, arrival))
      if (found.destinations.length > 0) findings.push({ ...described, ...found });
    decided.push(...subtract(clause.destinations, destinationsOfAll(filtering)));
  }
  return findings;
}

/** The destinations for which a clause takes all clients of an interface. */
function findTaken(clause: Clause, device: string): Destinations {
  return isSelective(clause) || !matchesInterface(clause, device)
    ? []
    : subtract(clause.destinations, clause.partlyReturned);
}

/** A denial, and the clients that get to it. */
interface ReachedDenial {
  readonly denial: Clause;
  readonly index: number;
  readonly hit: Destinations;
  /** The ACCEPTs before it. */
  readonly accepting: readonly Clause[];
  /** What lets some clients go on to later rules. */
  readonly filtering: readonly Clause[];
}

type Found = Pick<Finding, 'reason' | 'destinations' | 'choice'> & Partial<Finding>;

function listBypassed({ hit, accepting }: ReachedDenial, device: string): readonly Found[] {
  return accepting.filter(namesPort).map((one) => {
    const isBySource = selects(one, 'Sources', 'OtherSources') || !matchesInterface(one, device);
    const limited = isBySource ? one.destinations : intersect(one.destinations, unite([one.partlyReturned]));
    return { reason: 'FirewallBypassed', destinations: intersect(hit, limited), choice: quote(one) };
  });
}

/** Such a filter keeps no client out for good. */
const limitsFloods = ({ path }: Clause): boolean =>
  path.some(({ rule }) => rule.modules.some((name) => name.endsWith('limit')));

function listDenied(
  { denial, index, hit, accepting, filtering }: ReachedDenial,
  { firewall, device, isOpening }: Arrival,
): readonly Found[] {
  const opening = isOpening ? firewall.openings.find(({ catchAll }) => catchAll === denial) : undefined;
  const denied = opening === undefined ? hit : intersect(hit, opening.withheld);
  const byInterface = listInterfaces(denial).some(({ isNegated }) => isNegated) ? [denial] : [];
  const choosing = [...accepting, ...byInterface, ...filtering];
  const found: Found[] = [
    { reason: 'FirewallClosed', destinations: subtract(denied, destinationsOfAll(choosing)) },
    { reason: 'FirewallPassed', destinations: subtract(hit, denied) },
  ];
  if (denial.conditions.some(({ on }) => on === 'destination') || namesPort(denial)) return found;
  const openedLater = destinationsOfAll(firewall.clauses.slice(index).filter(opensPort));
  const forPorts = choosing.filter(namesPort);
  const intended = [
    ...forPorts.filter((one) => matchesInterface(one, device)),
    ...filtering.filter(limitsFloods),
  ];
  let unexplained = subtract(denied, destinationsOfAll(intended));
  // libvirt opens port 53 for its own bridge, which leaves nobody on this interface.
  const elsewhere = forPorts.filter((one) => !matchesInterface(one, device));
  for (const one of [...elsewhere, ...choosing.filter((each) => !namesPort(each))]) {
    const chosen = intersect(unexplained, one.destinations);
    const isFilter = filtering.includes(one);
    if (chosen.length === 0) continue;
    const restricts = { reason: 'FirewallRestricts', choice: quote(one) } as const;
    const isForAllVips = !isFilter && !namesPort(one);
    found.push({ ...restricts, destinations: subtract(chosen, openedLater), isForAllVips });
    // A filter is meant to precede the ACCEPT for a port.
    if (!isFilter) found.push({ ...restricts, destinations: intersect(chosen, openedLater) });
    unexplained = subtract(unexplained, one.destinations);
  }
  return found;
}

function describeDenial(
  { denial, hit, filtering }: ReachedDenial,
  { firewall, isOpening }: Arrival,
): Pick<Finding, 'denial' | 'insertion' | 'becomesCatchAll'> {
  // Behind a RETURN, the ACCEPT would take only some clients, and so close the port for the others.
  const first = filtering.find(({ destinations }) => intersects(destinations, hit)) ?? denial;
  const earlier = firewall.clauses.slice(0, firewall.clauses.indexOf(first));
  const place = first.path.at(findDepth(first, earlier, (one) => !isSelective(one) && namesPort(one)));
  return {
    denial: quote(denial),
    insertion: place === undefined ? '-A INPUT' : `-I ${place.chain} ${place.index + 1}`,
    becomesCatchAll: isOpening && isCatchAll(denial) && !denial.isBehindAccept,
  };
}

/** A last rule without matches says little, so the jump that leads to it is printed too. */
function quote({ path }: Clause): string {
  const telling = path.findLast(({ rule }) => rule.conditions.length > 0) ?? path.at(-2);
  const steps = path.filter((step) => step === telling || step === path.at(-1));
  return steps.map(({ chain, rule }) => `-A ${chain} ${rule.text}`).join('; ') || '-P INPUT DROP';
}

/**
 * Finds the destinations whose clients a firewall treats otherwise than its owner probably expects. A *catch-all* is a
 * rule that denies whatever earlier rules have left, and the director may let clients pass it. Any other denial is a *ban*.
 */
import { findOpeningDepth, isCatchAll, listExemptions, opensPort, type Firewall } from './catch-alls.ts';
import {
  isSelective,
  listInterfaces,
  matchesInterface,
  namesPort,
  selectsClients,
  type Clause,
} from './clauses.ts';
import {
  allDestinations,
  intersect,
  intersects,
  subtract,
  unite,
  type Destinations,
} from './destinations.ts';

export interface Finding {
  /**
   * `FirewallClosed`: all clients are denied. `FirewallRestricts`: only some are admitted. `FirewallBypassed`: the
   * firewall admits only some, but the director lets all pass. `FirewallPassed`: the firewall admits none, but the
   * director lets all pass.
   */
  readonly reason: 'FirewallClosed' | 'FirewallRestricts' | 'FirewallBypassed' | 'FirewallPassed';
  readonly destinations: Destinations;
  /** The interface on which the clients arrive. */
  readonly device: string;
  /** Whether it also concerns the VIPs of other interfaces. */
  readonly isForAllVips: boolean;
  /** The rule or policy that denies, as `iptables -S` prints it. */
  readonly denial: string;
  /** The rule that exempts some clients from the denial. */
  readonly choice?: string;
  /** The arguments of iptables that put a rule before the denial, and behind the bans. */
  readonly insertion: string;
  /** Whether the denial is a ban only as long as no ACCEPT precedes it. */
  readonly becomesCatchAll: boolean;
}

interface ArrivalContext {
  readonly firewall: Firewall;
  readonly device: string;
  /** Whether the director lets clients pass catch-alls. */
  readonly isOpening: boolean;
}

/** Stands for the policy DROP of INPUT. */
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
  unite(clauses.map((rule) => rule.destinations));

/** Follows the clients of one interface through INPUT. */
export function listFindings(arrival: ArrivalContext): readonly Finding[] {
  const { firewall, device, isOpening } = arrival;
  const last = firewall.finalDeny ?? (firewall.dropsByPolicy ? policy : undefined);
  const findings: Finding[] = [];
  const decided: Destinations[number][] = [];
  for (const [index, clause] of [...firewall.reachable, ...(last === undefined ? [] : [last])].entries()) {
    if (clause.verdict === 'Accept') decided.push(...findFullyMatched(clause, device));
    if (
      clause.verdict !== 'Deny' ||
      !matchesInterface(clause, device) ||
      selectsClients(clause, 'Sources', 'Rate', 'SomePorts', 'Unknown')
    )
      continue;
    const exemptions = listExemptions(clause, firewall.reachable.slice(0, index));
    const returning = clause === policy ? [] : exemptions.filter(({ verdict }) => verdict === 'Return');
    const reaching = subtract(
      subtract(clause.destinations, decided),
      returning.flatMap((rule) => findFullyMatched(rule, device)),
    );
    if (reaching.length === 0) continue;
    const accepting = exemptions.filter(
      (rule) => rule.verdict === 'Accept' && intersects(rule.destinations, reaching),
    );
    const filtering = selectsClients(clause, 'OtherSources') ? [...returning, clause] : returning;
    const reached = { denial: clause, index, reaching, accepting, filtering };
    const described = { device, isForAllVips: false, ...describeDenial(reached, arrival) };
    for (const found of clause === last && isOpening
      ? listBypassed(reached, device)
      : listDenied(reached, arrival))
      if (found.destinations.length > 0) findings.push({ ...described, ...found });
    decided.push(...subtract(clause.destinations, destinationsOfAll(filtering)));
  }
  return findings;
}

/** Returns the destinations for which a clause matches all clients of an interface. */
function findFullyMatched(clause: Clause, device: string): Destinations {
  return isSelective(clause) || !matchesInterface(clause, device)
    ? []
    : subtract(clause.destinations, clause.partlyReturned);
}

/** A denial, and the clients that get to it. */
interface ReachedDenial {
  readonly denial: Clause;
  readonly index: number;
  /** The destinations for which some clients get as far as the denial. */
  readonly reaching: Destinations;
  /** The ACCEPTs before it. */
  readonly accepting: readonly Clause[];
  /**
   * The RETURNs before it, and the denial itself if it exempts some sources. They let some clients go on to later
   * rules.
   */
  readonly filtering: readonly Clause[];
}

type PartialFinding = Pick<Finding, 'reason' | 'destinations' | 'choice'> & Partial<Finding>;

function listBypassed({ reaching, accepting }: ReachedDenial, device: string): readonly PartialFinding[] {
  return accepting.filter(namesPort).map((rule) => {
    const isBySource = selectsClients(rule, 'Sources', 'OtherSources') || !matchesInterface(rule, device);
    const limited = isBySource
      ? rule.destinations
      : intersect(rule.destinations, unite([rule.partlyReturned]));
    return {
      reason: 'FirewallBypassed',
      destinations: intersect(reaching, limited),
      choice: quoteRule(rule),
    };
  });
}

/** Whether a rule limits a rate. Such a filter keeps no client out for good. */
const limitsFloods = ({ path }: Clause): boolean =>
  path.some(({ rule }) => rule.modules.some((name) => name.endsWith('limit')));

function listDenied(
  { denial, index, reaching, accepting, filtering }: ReachedDenial,
  { firewall, device, isOpening }: ArrivalContext,
): readonly PartialFinding[] {
  const opening = isOpening ? firewall.openings.find(({ catchAll }) => catchAll === denial) : undefined;
  const denied = opening === undefined ? reaching : intersect(reaching, opening.withheld);
  const byInterface = listInterfaces(denial).some(({ isNegated }) => isNegated) ? [denial] : [];
  const choosing = [...accepting, ...byInterface, ...filtering];
  const found: PartialFinding[] = [
    { reason: 'FirewallClosed', destinations: subtract(denied, destinationsOfAll(choosing)) },
    { reason: 'FirewallPassed', destinations: subtract(reaching, denied) },
  ];
  if (denial.conditions.some(({ on }) => on === 'destination') || namesPort(denial)) return found;
  const openedLater = destinationsOfAll(firewall.clauses.slice(index).filter(opensPort));
  const forPorts = choosing.filter(namesPort);
  const intended = [
    ...forPorts.filter((rule) => matchesInterface(rule, device)),
    ...filtering.filter(limitsFloods),
  ];
  let unexplained = subtract(denied, destinationsOfAll(intended));
  // An ACCEPT for a port on another interface admits nobody on this one. libvirt, for example, opens port 53 for its
  // own bridge.
  const elsewhere = forPorts.filter((rule) => !matchesInterface(rule, device));
  for (const rule of [...elsewhere, ...choosing.filter((each) => !namesPort(each))]) {
    const chosen = intersect(unexplained, rule.destinations);
    const isFilter = filtering.includes(rule);
    if (chosen.length === 0) continue;
    const restricts = { reason: 'FirewallRestricts', choice: quoteRule(rule) } as const;
    const isForAllVips = !isFilter && !namesPort(rule);
    found.push({ ...restricts, destinations: subtract(chosen, openedLater), isForAllVips });
    // A filter, such as a chain that returns trusted clients, is meant to precede the ACCEPT for a port, so that is not
    // reported.
    if (!isFilter) found.push({ ...restricts, destinations: intersect(chosen, openedLater) });
    unexplained = subtract(unexplained, rule.destinations);
  }
  return found;
}

function describeDenial(
  { denial, reaching, filtering }: ReachedDenial,
  { firewall, isOpening }: ArrivalContext,
): Pick<Finding, 'denial' | 'insertion' | 'becomesCatchAll'> {
  // The suggested ACCEPT goes before any RETURN. Behind it, the ACCEPT would take only some clients, and so close the
  // port for the others.
  const first = filtering.find(({ destinations }) => intersects(destinations, reaching)) ?? denial;
  const earlier = firewall.clauses.slice(0, firewall.clauses.indexOf(first));
  const place = first.path.at(
    findOpeningDepth(first, earlier, (rule) => !isSelective(rule) && namesPort(rule)),
  );
  return {
    denial: quoteRule(denial),
    insertion: place === undefined ? '-A INPUT' : `-I ${place.chain} ${place.index + 1}`,
    becomesCatchAll: isOpening && isCatchAll(denial) && !denial.isBehindAccept,
  };
}

/** A last rule without matches says little, so the jump that leads to it is printed too. */
function quoteRule({ path }: Clause): string {
  const informativeStep = path.findLast(({ rule }) => rule.conditions.length > 0) ?? path.at(-2);
  const steps = path.filter((step) => step === informativeStep || step === path.at(-1));
  return steps.map(({ chain, rule }) => `-A ${chain} ${rule.text}`).join('; ') || '-P INPUT DROP';
}

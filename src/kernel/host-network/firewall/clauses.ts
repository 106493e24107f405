/**
 * Flattens a built-in chain of the table `filter`, with the chains behind it, into what it does with new clients. A *destination*
 * is the address, protocol and port that a client connects to. *Foreign* rules are those of other programs, and *cluster
 * rules* those of kube-proxy and the pod network.
 */
import { isEqualJson, memoize } from '#base';
import { allDestinations, narrowDestinations, subtract, type Destinations } from './destinations.ts';
import {
  isAccept,
  isDenial,
  matchesState,
  verdictMapTarget,
  type Condition,
  type ForeignRule,
  type Match,
  type ClientSelection,
} from './foreign-rule.ts';
import {
  listReachableRules,
  isCalicoRule,
  isClusterRule,
  isKubeProxyJump,
  rulesOf,
  type ForeignTable,
} from './foreign-tables.ts';

export type RootChain = 'INPUT' | 'OUTPUT';

/** A rule, with its place in its chain. */
export interface RuleStep {
  readonly chain: string;
  readonly index: number;
  readonly rule: ForeignRule;
}

/** The packets that get to a place in the firewall. */
interface ReachingPackets {
  /** The jumps that lead there from the built-in chain. */
  readonly path: readonly RuleStep[];
  /** The conditions of all rules on the path. */
  readonly conditions: readonly Condition[];
  readonly destinations: Destinations;
  /** The destinations for which an earlier RETURN has taken some of the clients out of the chain, but not all. */
  readonly partlyReturnedDestinations: Destinations;
  /**
   * Whether an earlier RETURN in a user-defined chain has taken packets out of the way, or a RETURN in the built-in
   * chain has led them to its policy.
   */
  readonly isBehindReturn: boolean;
}

/**
 * A rule that decides about new clients, with the packets that reach it. The rule is the last step of the path. A rule
 * that several paths lead to has one clause for each.
 */
export interface Clause extends ReachingPackets {
  /** With `Unknown`, the target may do anything with the packet. */
  readonly verdict: 'Accept' | 'Deny' | 'Return' | 'Unknown';
  /** Whether any ACCEPT comes before it, also one for other packets. */
  readonly isBehindAccept: boolean;
}

/** These targets let the packet go on to the next rule. */
const passingTargets = /^(?:|LOG|NFLOG|ULOG|AUDIT|TRACE|SET|MARK|CONNMARK|TCPMSS)$/;

export function listClauses(
  table: ForeignTable,
  root: RootChain,
): { readonly clauses: readonly Clause[]; readonly hasAccept: boolean } {
  const clauses: Clause[] = [];
  let hasAccept = false;
  const add = (verdict: Clause['verdict'], packets: ReachingPackets): void =>
    void clauses.push({ ...packets, verdict, isBehindAccept: hasAccept });

  /**
   * Adds the clauses of one rule, and of the chain that it jumps to.
   * @returns whether packets can return from the current chain by this rule
   */
  const addRuleClauses = (rule: ForeignRule, packets: ReachingPackets): boolean => {
    const { target } = rule;
    if (target === 'RETURN') return true;
    if (isClusterRule(rule)) {
      if (listReachableRules([rule], table).some(isDenial)) add('Unknown', packets);
    } else if (table.chains.has(target)) {
      // The kernel rejects loops, but a copy that is read chain by chain can have one for a moment.
      if (packets.path.every(({ chain }) => chain !== target)) walk(target, packets);
      return rule.isGoto && canReturn(rulesOf(table, target), table);
    } else if (isDenial(rule)) add('Deny', packets);
    else if (target === verdictMapTarget)
      for (const verdict of ['Accept', 'Unknown'] as const) add(verdict, packets);
    else if (!passingTargets.test(target)) add(isAccept(rule) ? 'Accept' : 'Unknown', packets);
    return false;
  };

  const walk = (chain: string, entry: ReachingPackets): void => {
    let remaining = entry;
    const rules = rulesOf(table, chain);
    for (const [index, rule] of rules.entries()) {
      if (table.isOwn(rule.target) || isIgnoredForPlacement(rule) || isRepeatedByNext(rule, rules[index + 1]))
        continue;
      const packets = narrowByRule(remaining, { chain, index, rule });
      if (isForClients(rule, root) && packets.destinations.length > 0 && addRuleClauses(rule, packets)) {
        // A RETURN in a built-in chain sends these packets straight to its DROP policy, past our accepting jumps at the
        // end.
        if (table.dropPolicyChains.has(chain)) add('Deny', { ...packets, isBehindReturn: true });
        add('Return', packets);
        remaining = withoutReturned(remaining, packets.destinations, rule);
      }
      if (rule.target === 'RETURN' && chain !== root) remaining = { ...remaining, isBehindReturn: true };
      hasAccept ||= !isClusterRule(rule) && listReachableRules([rule], table).some(isAccept);
    }
  };

  walk(root, {
    path: [],
    conditions: [],
    destinations: allDestinations,
    partlyReturnedDestinations: [],
    isBehindReturn: false,
  });
  return { clauses, hasAccept };
}

/**
 * Whether a rule is ignored when our jumps are placed. We move kube-proxy's jumps behind ours. Calico can be set to
 * keep its rules last, and would undo each move of ours.
 */
export const isIgnoredForPlacement = (rule: ForeignRule): boolean =>
  isKubeProxyJump(rule) || isCalicoRule(rule);

/**
 * Whether the next rule differs from this one only in its sources. In a list of such rules, as from fail2ban, the last
 * one stands for all.
 */
function isRepeatedByNext(rule: ForeignRule, next: ForeignRule | undefined): boolean {
  return (
    selectsClients(rule, 'Sources') &&
    rule.target === next?.target &&
    rule.isGoto === next.isGoto &&
    !isClusterRule(next) &&
    isEqualJson(rule.conditions, next.conditions)
  );
}

/** Whether a rule can match a new connection from another host. */
function isForClients(rule: ForeignRule, root: RootChain): boolean {
  const missingOption = root === 'INPUT' ? '-o' : '-i';
  // An incoming packet has no output interface, and one in OUTPUT has no input interface, so a rule that names one
  // cannot match.
  const isForOtherInterface = listInterfaces(rule).some(
    ({ on, value, isNegated }) => !isNegated && (value === 'lo' || on === missingOption),
  );
  return matchesState(rule, 'NEW') && !selectsClients(rule, 'Nobody') && !isForOtherInterface;
}

function narrowByRule(packets: ReachingPackets, step: RuleStep): ReachingPackets {
  const { conditions } = step.rule;
  return {
    ...packets,
    path: [...packets.path, step],
    conditions: [...packets.conditions, ...conditions],
    destinations: conditions.reduce(narrowDestinations, packets.destinations),
  };
}

/** Returns what is left for the next rules of a chain, after a rule has returned packets for these destinations. */
function withoutReturned(
  rest: ReachingPackets,
  destinations: Destinations,
  rule: ForeignRule,
): ReachingPackets {
  return matchesSomeClients(rule) || listInterfaces(rule).length > 0
    ? { ...rest, partlyReturnedDestinations: [...rest.partlyReturnedDestinations, ...destinations] }
    : { ...rest, destinations: subtract(rest.destinations, destinations) };
}

/** Whether a packet can return from a chain with these rules, instead of being accepted or denied in it. */
function canReturn(rules: readonly ForeignRule[], table: ForeignTable, depth = 0): boolean {
  for (const rule of rules) {
    const isFinal =
      isAccept(rule) ||
      isDenial(rule) ||
      (depth < 16 && !canReturn(rulesOf(table, rule.target), table, depth + 1));
    if (isFinal && rule.conditions.length === 0) return false;
    if (rule.target === 'RETURN' || (rule.isGoto && !isFinal)) return true;
  }
  return true;
}

type HasConditions = Pick<Clause, 'conditions'>;

/** Whether a rule selects clients in one of these ways; see `ClientSelection`. */
export function selectsClients(
  { conditions }: HasConditions,
  ...selections: readonly ClientSelection[]
): boolean {
  return conditions.some((condition) => condition.on === 'clients' && selections.includes(condition.value));
}

/**
 * Whether a rule applies only to some clients, or may do so: it matches some sources, all but some (`OtherSources`), or
 * a rate, or has a match that cannot be read (`SomePorts`, `Unknown`).
 */
export const matchesSomeClients = (clause: HasConditions): boolean =>
  selectsClients(clause, 'Sources', 'OtherSources', 'Rate', 'SomePorts', 'Unknown');

export const hasPortMatch = ({ conditions }: HasConditions): boolean =>
  conditions.some((condition) => condition.on === 'ports' && !condition.isNegated);

/** Lists the interface matches (`-i`, `-o`) of a rule, without `! -i lo`, which holds for all clients. */
export const listInterfaces = memoize(
  ({ conditions }: HasConditions): readonly (Match<string> & Pick<Condition, 'on'>)[] =>
    conditions.flatMap((condition) =>
      (condition.on === '-i' || condition.on === '-o') && !(condition.isNegated && condition.value === 'lo')
        ? condition
        : [],
    ),
);

export function matchesInterface(clause: HasConditions, name: string): boolean {
  return listInterfaces(clause).every(
    ({ value, isNegated }) =>
      (value.endsWith('+') ? name.startsWith(value.slice(0, -1)) : name === value) !== isNegated,
  );
}

/** Whether a clause applies on all interfaces on which the other does. In doubt, it does not. */
export function coversInterfaces(clause: HasConditions, other: HasConditions): boolean {
  const name = findInterface(other);
  if (name !== undefined) return matchesInterface(clause, name);
  return listInterfaces(clause).every((clauseMatch) =>
    listInterfaces(other).some((match) => isEqualJson(match, clauseMatch)),
  );
}

/** Whether two clauses can apply on the same interface. In doubt, they can. */
export function shareInterface(a: HasConditions, b: HasConditions): boolean {
  const name = findInterface(a) ?? findInterface(b);
  return name === undefined || (matchesInterface(a, name) && matchesInterface(b, name));
}

function findInterface(clause: HasConditions): string | undefined {
  return listInterfaces(clause).find(({ value, isNegated }) => !isNegated && !value.endsWith('+'))?.value;
}

/**
 * Whether the paths of both clauses have their first `steps` steps in common. Comparing the last of them is enough,
 * because each way to a rule has a `RuleStep` object of its own.
 */
export function sharePath(a: Clause, b: Clause, steps: number): boolean {
  return steps === 0 || a.path[steps - 1] === b.path[steps - 1];
}

/** Flattens a built-in chain of the table `filter`, with the chains behind it, into what it does with new clients. */
import { isEqualJson, memoize } from '#base';
import { allDestinations, narrowDestinations, subtract, type Destinations } from './destinations.ts';
import {
  isAccept,
  isDenial,
  matchesState,
  unreadableVerdict,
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
interface Reach {
  /** The jumps that lead there from the built-in chain. */
  readonly path: readonly RuleStep[];
  /** The conditions of all rules on the path. */
  readonly conditions: readonly Condition[];
  readonly destinations: Destinations;
  /** The destinations for which an earlier RETURN has taken some of the clients away. */
  readonly partlyReturned: Destinations;
  /** Whether a RETURN precedes it in a chain other than the built-in one, or leads to the policy. */
  readonly isBehindReturn: boolean;
}

/**
 * A rule that decides about new clients, with the packets that reach it. The rule is the last step of the path. A rule
 * that several paths lead to has one clause for each.
 */
export interface Clause extends Reach {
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
  const add = (verdict: Clause['verdict'], reach: Reach): void =>
    void clauses.push({ ...reach, verdict, isBehindAccept: hasAccept });

  /** @returns whether packets can leave the chain by this rule */
  const apply = (rule: ForeignRule, reach: Reach): boolean => {
    const { target } = rule;
    if (target === 'RETURN') return true;
    if (isClusterRule(rule)) {
      if (listReachableRules([rule], table).some(isDenial)) add('Unknown', reach);
    } else if (table.chains.has(target)) {
      // The kernel rejects loops, but a copy that is read chain by chain can have one for a moment.
      if (reach.path.every(({ chain }) => chain !== target)) walk(target, reach);
      return rule.isGoto && canReturn(rulesOf(table, target), table);
    } else if (isDenial(rule)) add('Deny', reach);
    else if (target === unreadableVerdict)
      for (const verdict of ['Accept', 'Unknown'] as const) add(verdict, reach);
    else if (!passingTargets.test(target)) add(isAccept(rule) ? 'Accept' : 'Unknown', reach);
    return false;
  };

  const walk = (chain: string, entry: Reach): void => {
    let rest = entry;
    const rules = rulesOf(table, chain);
    for (const [index, rule] of rules.entries()) {
      if (table.isOwn(rule.target) || isMovable(rule) || continuesList(rule, rules[index + 1])) continue;
      const reach = enter(rest, { chain, index, rule });
      if (isForClients(rule, root) && reach.destinations.length > 0 && apply(rule, reach)) {
        // A RETURN in a built-in chain sends these packets straight to its DROP policy, past our accepting jumps at the
        // end.
        if (table.dropPolicyChains.has(chain)) add('Deny', { ...reach, isBehindReturn: true });
        add('Return', reach);
        rest = leave(rest, reach.destinations, rule);
      }
      if (rule.target === 'RETURN' && chain !== root) rest = { ...rest, isBehindReturn: true };
      hasAccept ||= !isClusterRule(rule) && listReachableRules([rule], table).some(isAccept);
    }
  };

  walk(root, {
    path: [],
    conditions: [],
    destinations: allDestinations,
    partlyReturned: [],
    isBehindReturn: false,
  });
  return { clauses, hasAccept };
}

/**
 * Whether a rule is ignored when our jumps are placed. We move kube-proxy's jumps behind ours. Calico can be set to
 * keep its rules last, and would undo each move of ours.
 */
export const isMovable = (rule: ForeignRule): boolean => isKubeProxyJump(rule) || isCalicoRule(rule);

/** Of a list of rules that differ only in their sources, such as those of fail2ban, the last stands for all. */
function continuesList(rule: ForeignRule, next: ForeignRule | undefined): boolean {
  return (
    selectsClients(rule, 'Sources') &&
    rule.target === next?.target &&
    rule.isGoto === next.isGoto &&
    !isClusterRule(next) &&
    isEqualJson(rule.conditions, next.conditions)
  );
}

function isForClients(rule: ForeignRule, root: RootChain): boolean {
  const missingOption = root === 'INPUT' ? '-o' : '-i';
  const isElsewhere = listInterfaces(rule).some(
    ({ on, value, isNegated }) => !isNegated && (value === 'lo' || on === missingOption),
  );
  return matchesState(rule, 'NEW') && !selectsClients(rule, 'Nobody') && !isElsewhere;
}

function enter(reach: Reach, step: RuleStep): Reach {
  const { conditions } = step.rule;
  return {
    ...reach,
    path: [...reach.path, step],
    conditions: [...reach.conditions, ...conditions],
    destinations: conditions.reduce(narrowDestinations, reach.destinations),
  };
}

/** Returns what is left for the next rules of a chain, after a rule has returned packets for these destinations. */
function leave(rest: Reach, destinations: Destinations, rule: ForeignRule): Reach {
  return isSelective(rule) || listInterfaces(rule).length > 0
    ? { ...rest, partlyReturned: [...rest.partlyReturned, ...destinations] }
    : { ...rest, destinations: subtract(rest.destinations, destinations) };
}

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

export function selectsClients(
  { conditions }: HasConditions,
  ...selections: readonly ClientSelection[]
): boolean {
  return conditions.some((condition) => condition.on === 'clients' && selections.includes(condition.value));
}

/** Whether a rule applies only to some clients, or may do so. */
export const isSelective = (clause: HasConditions): boolean =>
  selectsClients(clause, 'Sources', 'OtherSources', 'Rate', 'SomePorts', 'Unknown');

export const namesPort = ({ conditions }: HasConditions): boolean =>
  conditions.some((condition) => condition.on === 'ports' && !condition.isNegated);

/** Leaves out `! -i lo`, which holds for all clients. */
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

/** Whether both are reached by the same first steps. Each way to a rule has a `RuleStep` of its own. */
export function sharePath(a: Clause, b: Clause, steps: number): boolean {
  return steps === 0 || a.path[steps - 1] === b.path[steps - 1];
}

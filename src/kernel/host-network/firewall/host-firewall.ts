/** What the rules of other programs (foreign rules) mean for the rules that we need. */
import {
  hostChainNames,
  syncGroup,
  type HostChainName,
  type NatChainName,
  type FirewallStateRule,
} from '../types.ts';
import { overlap } from './destinations.ts';
import {
  isAccept,
  isUnconditionalDenial,
  isDenial,
  isDestinationNat,
  matchesState,
  type ForeignRule,
} from './foreign-rule.ts';
import {
  listReachableRules,
  isClusterRule,
  rulesOf,
  type ForeignTable,
  type ForeignTables,
} from './foreign-tables.ts';

/**
 * Finds the chains in which foreign rules deny or redirect packets: by their policy, by a rule, or by a rule in a chain
 * that they jump to. Such rules rarely allow for IPVS traffic. Even a rule that drops INVALID packets matches it,
 * because conntrack sees only half of it. kube-proxy and Docker translate packets for any address of the host,
 * including VIPs.
 */
export function findDenyingChains({ nat, filter }: ForeignTables): readonly HostChainName[] {
  return hostChainNames.filter((name) =>
    name === 'PREROUTING'
      ? listReachableRules(rulesOf(nat, name), nat).some(isDestinationNat)
      : filter.dropPolicyChains.has(name) || listReachableRules(rulesOf(filter, name), filter).some(isDenial),
  );
}

/** Whether a foreign rule in PREROUTING translates addresses before one of our rules is reached. */
export function hasEarlierForeignDnat({ nat }: ForeignTables): boolean {
  const rules = rulesOf(nat, 'PREROUTING');
  const ownJumpIndex = rules.findIndex(({ target }) => nat.isOwn(target));
  return ownJumpIndex > 0 && listReachableRules(rules.slice(0, ownJumpIndex), nat).some(isDestinationNat);
}

/** Finds the chains of `nat` in which our jumps precede all foreign rules. A missing jump is about to be inserted first. */
export function findLeadingNatChains({ nat }: ForeignTables): readonly NatChainName[] {
  return (['PREROUTING', 'POSTROUTING'] as const).filter((name) => {
    const isOwnJump = rulesOf(nat, name).map(({ target }) => nat.isOwn(target));
    return isOwnJump.slice(0, isOwnJump.lastIndexOf(true) + 1).every(Boolean);
  });
}

/**
 * Whether a rule of INPUT can let a packet in, so that it skips all later rules. The target `UNREADABLE` is our
 * placeholder for a rule that was written with nft and looks its verdict up in a map.
 */
export function canAdmit(rule: ForeignRule, filter: ForeignTable): boolean {
  const leavesToPolicy = rule.isGoto || rule.target === 'RETURN';
  return (
    leavesToPolicy ||
    listReachableRules([rule], filter).some(({ target }) => /^(?:ACCEPT|NFQUEUE|UNREADABLE)$/.test(target))
  );
}

/**
 * Whether a foreign rule can accept packets in PREROUTING of the table `mangle`, so that they skip later rules. Its
 * position is ignored, because Calico can move its rules ahead of ours at any time.
 */
export function acceptsInMangle({ mangle }: ForeignTables): boolean {
  return listReachableRules(rulesOf(mangle, 'PREROUTING'), mangle).some(isAccept);
}

/**
 * Whether the UDP messages between directors (connection sync) must stay tracked by conntrack. That is so if a foreign
 * firewall might deny them only for being untracked: it has one rule that favours NEW packets, and another that denies
 * untracked packets.
 * In the table `filter`, a chain's policy and a DROP or REJECT without matches do not count, because our accepting
 * rules are placed before them. Any other foreign rule may run before ours. A match that is not understood is taken to
 * apply.
 */
export function needsTrackedSync({ filter, mangle }: ForeignTables): boolean {
  return [filter, mangle].some((wholeTable) => {
    const chains = new Map([...wholeTable.chains].map(([name, rules]) => [name, rules.filter(mayMatchSync)]));
    const table = { ...wholeTable, chains };
    const prefersNew = (rule: ForeignRule): boolean =>
      matchesState(rule, 'UNTRACKED')
        ? !matchesState(rule, 'NEW') && !isAccept(rule)
        : matchesState(rule, 'NEW') &&
          (rule.target === 'RETURN' ||
            listReachableRules([rule], table).some(({ target }) => /^(?:ACCEPT|MARK)$/.test(target)));
    return ['PREROUTING', 'INPUT', 'OUTPUT', 'POSTROUTING'].some((root) => {
      const earlyRules = rulesOf(table, root).filter(
        (rule) => wholeTable !== filter || !isUnconditionalDenial(rule),
      );
      const reached = listReachableRules(earlyRules, table);
      return (
        reached.some(prefersNew) && reached.some((rule) => isDenial(rule) && matchesState(rule, 'UNTRACKED'))
      );
    });
  });
}

function mayMatchSync({ conditions }: ForeignRule): boolean {
  return conditions.every((condition) => {
    if (condition.on === '-p')
      return condition.isNegated || condition.value === 'udp' || condition.value === '17';
    if (condition.on !== 'ports' || condition.isNegated) return true;
    return condition.value.some((ports) => overlap(ports, [syncGroup.directorPort, syncGroup.kernelPort]));
  });
}

/**
 * Finds out what foreign rules do with the conntrack states of our clients' packets. `TestsNew`: a rule treats a new
 * connection otherwise than an untracked packet. `DropsInvalid`: INVALID packets are dropped before our chains can
 * accept them, which are LVS-GUARD in INPUT and LVS-ANSWER in FORWARD.
 */
export function findStateRules({ filter, mangle }: ForeignTables): readonly FirewallStateRule[] {
  const mangleRules = listReachableRules(
    ['PREROUTING', 'INPUT', 'FORWARD'].flatMap((name) => rulesOf(mangle, name)),
    mangle,
  );
  // A missing jump of ours is about to be inserted first.
  const rulesBefore = (chain: string, ownChain: string): readonly ForeignRule[] => {
    const rules = rulesOf(filter, chain);
    return listReachableRules(
      rules.slice(0, rules.findLastIndex(({ target }) => target === ownChain) + 1),
      filter,
    );
  };
  const namesInvalid = ({ conditions }: ForeignRule): boolean =>
    conditions.some(
      (condition) => condition.on === 'states' && !condition.isNegated && condition.value.includes('INVALID'),
    );
  const dropsInvalid = (rules: readonly ForeignRule[], table: ForeignTable): boolean =>
    listReachableRules(rules.filter(namesInvalid), table).some(isDenial);
  // kube-proxy's chains concern only its own Services.
  const testsNew = (rule: ForeignRule): boolean =>
    !filter.isOwn(rule.target) &&
    !(rule.target.startsWith('KUBE-') && isClusterRule(rule)) &&
    (rule.target === 'CONNMARK' || matchesState(rule, 'NEW') !== matchesState(rule, 'UNTRACKED'));
  const found: FirewallStateRule[] = [];
  if ([...mangleRules, ...listReachableRules(rulesOf(filter, 'INPUT'), filter)].some(testsNew))
    found.push('TestsNew');
  if (
    dropsInvalid(mangleRules, mangle) ||
    dropsInvalid([...rulesBefore('INPUT', 'LVS-GUARD'), ...rulesBefore('FORWARD', 'LVS-ANSWER')], filter)
  )
    found.push('DropsInvalid');
  return found;
}

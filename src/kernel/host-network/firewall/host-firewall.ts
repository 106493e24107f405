/** What the foreign rules of a host mean for the rules that we need. */
import {
  hostChainNames,
  syncGroup,
  type HostChainName,
  type NatChainName,
  type StateRule,
} from '../types.ts';
import { overlap } from './destinations.ts';
import {
  isAccept,
  isBareDenial,
  isDenial,
  isTranslation,
  matchesState,
  type ForeignRule,
} from './foreign-rule.ts';
import { follow, isOfCluster, rulesOf, type ForeignTable, type ForeignTables } from './foreign-tables.ts';

/**
 * Finds the chains in which foreign rules deny or redirect packets: by their policy, by a rule, or by a rule in a chain
 * that they jump to. Such rules rarely allow for IPVS traffic. Even a rule that drops INVALID packets matches it,
 * because conntrack sees only half of it. kube-proxy and Docker translate packets for any address of the host,
 * including VIPs.
 */
export function findDenyingChains({ nat, filter }: ForeignTables): readonly HostChainName[] {
  return hostChainNames.filter((name) =>
    name === 'PREROUTING'
      ? follow(rulesOf(nat, name), nat).some(isTranslation)
      : filter.dropping.has(name) || follow(rulesOf(filter, name), filter).some(isDenial),
  );
}

/** Whether a foreign rule in PREROUTING translates addresses before one of our rules is reached. */
export function isTranslatedFirst({ nat }: ForeignTables): boolean {
  const rules = rulesOf(nat, 'PREROUTING');
  const ours = rules.findIndex(({ target }) => nat.isOwn(target));
  return ours > 0 && follow(rules.slice(0, ours), nat).some(isTranslation);
}

/** Finds the chains of `nat` in which our jumps precede all foreign rules. A missing jump is about to be inserted first. */
export function findLeadingNatChains({ nat }: ForeignTables): readonly NatChainName[] {
  return (['PREROUTING', 'POSTROUTING'] as const).filter((name) => {
    const isOurs = rulesOf(nat, name).map(({ target }) => nat.isOwn(target));
    return isOurs.slice(0, isOurs.lastIndexOf(true) + 1).every(Boolean);
  });
}

/** Whether a rule of INPUT can admit a packet past all later ones. */
export function canAdmit(rule: ForeignRule, filter: ForeignTable): boolean {
  const leavesToPolicy = rule.isGoto || rule.target === 'RETURN';
  return (
    leavesToPolicy ||
    follow([rule], filter).some(({ target }) => /^(?:ACCEPT|NFQUEUE|UNREADABLE)$/.test(target))
  );
}

/**
 * Whether a foreign rule can end PREROUTING of the table `mangle`. Its place is ignored, because Calico moves ahead of us
 * at any time.
 */
export function acceptsInMangle({ mangle }: ForeignTables): boolean {
  return follow(rulesOf(mangle, 'PREROUTING'), mangle).some(isAccept);
}

/**
 * Whether a foreign firewall might reject connection sync only because it is untracked: one rule treats NEW packets
 * better, and one denies untracked packets before our rules are reached. Those are sure to precede only a policy or a
 * plain DROP or REJECT. A match that is not understood is taken to apply.
 */
export function needsTrackedPeers({ filter, mangle }: ForeignTables): boolean {
  return [filter, mangle].some((whole) => {
    const chains = new Map([...whole.chains].map(([name, rules]) => [name, rules.filter(mayMatchSync)]));
    const table = { ...whole, chains };
    const prefersNew = (rule: ForeignRule): boolean =>
      matchesState(rule, 'UNTRACKED')
        ? !matchesState(rule, 'NEW') && !isAccept(rule)
        : matchesState(rule, 'NEW') &&
          (rule.target === 'RETURN' ||
            follow([rule], table).some(({ target }) => /^(?:ACCEPT|MARK)$/.test(target)));
    return ['PREROUTING', 'INPUT', 'OUTPUT', 'POSTROUTING'].some((root) => {
      const early = rulesOf(table, root).filter((rule) => whole !== filter || !isBareDenial(rule));
      const reached = follow(early, table);
      return (
        reached.some(prefersNew) && reached.some((rule) => isDenial(rule) && matchesState(rule, 'UNTRACKED'))
      );
    });
  });
}

function mayMatchSync({ conditions }: ForeignRule): boolean {
  return conditions.every((one) => {
    if (one.on === '-p') return one.isNegated || one.value === 'udp' || one.value === '17';
    if (one.on !== 'ports' || one.isNegated) return true;
    return one.value.some((ports) => overlap(ports, [syncGroup.directorPort, syncGroup.kernelPort]));
  });
}

/** Finds out what foreign rules do with the conntrack states of our clients' packets. */
export function findStateRules({ filter, mangle }: ForeignTables): readonly StateRule[] {
  const early = follow(
    ['PREROUTING', 'INPUT', 'FORWARD'].flatMap((name) => rulesOf(mangle, name)),
    mangle,
  );
  // A missing jump of ours is about to be inserted first.
  const before = (chain: string, ours: string): readonly ForeignRule[] => {
    const rules = rulesOf(filter, chain);
    return follow(rules.slice(0, rules.findLastIndex(({ target }) => target === ours) + 1), filter);
  };
  const namesInvalid = ({ conditions }: ForeignRule): boolean =>
    conditions.some((one) => one.on === 'states' && !one.isNegated && one.value.includes('INVALID'));
  const dropsInvalid = (rules: readonly ForeignRule[], table: ForeignTable): boolean =>
    follow(rules.filter(namesInvalid), table).some(isDenial);
  // kube-proxy's chains concern only its own Services.
  const testsNew = (rule: ForeignRule): boolean =>
    !filter.isOwn(rule.target) &&
    !(rule.target.startsWith('KUBE-') && isOfCluster(rule)) &&
    (rule.target === 'CONNMARK' || matchesState(rule, 'NEW') !== matchesState(rule, 'UNTRACKED'));
  const found: StateRule[] = [];
  if ([...early, ...follow(rulesOf(filter, 'INPUT'), filter)].some(testsNew)) found.push('TestsNew');
  if (
    dropsInvalid(early, mangle) ||
    dropsInvalid([...before('INPUT', 'LVS-GUARD'), ...before('FORWARD', 'LVS-ANSWER')], filter)
  )
    found.push('DropsInvalid');
  return found;
}

/** Finds where our jumps belong among the foreign rules of the table `filter`. */
import { readFirewall, type Firewall } from '../firewall/catch-alls.ts';
import { isMovable, type Step } from '../firewall/clauses.ts';
import { isDenial, type ForeignRule } from '../firewall/foreign-rule.ts';
import {
  follow,
  isOfCalico,
  isOfCluster,
  isProxyJump,
  rulesOf,
  type ForeignTable,
} from '../firewall/foreign-tables.ts';
import { canAdmit } from '../firewall/host-firewall.ts';
import type { ExtraPlaces } from './chain-parts.ts';
import { guardJump, isExtraJump, isLastJump, openJump } from './extra-jumps.ts';
import { proxyBypassJump } from './proxy-firewall.ts';

interface JumpPlaces extends Pick<ExtraPlaces, 'admitting' | 'openings'> {
  readonly input: Firewall;
  /** See `RuleTable.ends`. */
  readonly ends: ReadonlyMap<string, number>;
  /** Our jumps in INPUT that are on the wrong side of a foreign rule. */
  readonly misplaced: readonly string[];
  readonly isBehindPodNetwork: boolean;
}

/** These programs take the first place back, so no jump of ours moves ahead of them. */
const staysFirst = (rule: ForeignRule): boolean =>
  isOfCalico(rule) || (rule.target.startsWith('KUBE-ROUTER-') && isOfCluster(rule));
const withoutExtras = (rules: readonly ForeignRule[]): readonly ForeignRule[] =>
  rules.filter(({ text }) => !isExtraJump(text));

export function findJumpPlaces(filter: ForeignTable): JumpPlaces {
  const positionOf = ({ chain, index }: Step): number =>
    withoutExtras(rulesOf(filter, chain).slice(0, index)).length + 1;
  const firewalls = { INPUT: readFirewall(filter, 'INPUT'), OUTPUT: readFirewall(filter, 'OUTPUT') };
  const ends = new Map<string, number>();
  const openings: ExtraPlaces['openings'][number][] = [];
  for (const [root, firewall] of Object.entries(firewalls)) {
    for (const { place, scope, withheld } of firewall.openings)
      openings.push({ root, chain: place.chain, position: positionOf(place), scope, withheld });
    const [end] = firewall.end?.path ?? [];
    if (end === undefined) continue;
    ends.set(root, positionOf(end));
    // An end that was inserted before our jumps gets copies of them, like any other catch-all.
    if (
      root === 'INPUT' &&
      withoutExtras(rulesOf(filter, root).slice(end.index)).some(({ text }) => isLastJump(text))
    )
      openings.push({ root, chain: root, position: positionOf(end), scope: '', withheld: [] });
  }

  const rules = withoutExtras(rulesOf(filter, 'INPUT'));
  const early = rules.slice(
    0,
    Math.max(
      0,
      rules.findIndex(({ text }) => text === guardJump),
    ),
  );
  const admitting = early.findIndex(
    (rule) => rule.text === openJump || (!staysFirst(rule) && canAdmit(rule, filter)),
  );
  return {
    input: firewalls.INPUT,
    ends,
    openings,
    misplaced: listMisplaced(filter, firewalls.INPUT),
    isBehindPodNetwork: early.some((rule) => staysFirst(rule) && canAdmit(rule, filter)),
    admitting: admitting < 0 ? undefined : admitting + 1,
  };
}

/** Clients must meet every denial before they are accepted, and kube-proxy's firewall only afterwards. */
function listMisplaced(filter: ForeignTable, { reachable, end }: Firewall): readonly string[] {
  const rules = rulesOf(filter, 'INPUT');
  const open = rules.findIndex(({ text }) => text === openJump);
  const skipped = rules.slice(open + 1, end?.path[0]?.index).filter((rule) => !isMovable(rule));
  const skipsDenial =
    follow(skipped, filter).some(isDenial) ||
    reachable.some(
      ({ verdict, path }) => (verdict === 'Deny' || verdict === 'Unknown') && (path[0]?.index ?? 0) > open,
    );
  const accepting = open >= 0 ? open : rules.findLastIndex((rule) => !isOfCluster(rule));
  return [
    ...(skipsDenial ? [openJump] : []),
    ...(rules.slice(0, accepting).some(isProxyJump) ? [proxyBypassJump] : []),
  ];
}

/** See `RuleTable.starts`. */
export function findStarts(filter: ForeignTable): ReadonlyMap<string, number> {
  const starts = ['FORWARD', 'OUTPUT'].map((chain) => {
    const pinned = withoutExtras(rulesOf(filter, chain)).map(staysFirst);
    return [chain, [...pinned, false].indexOf(false) + 1] as const;
  });
  return new Map(starts.filter(([, position]) => position > 1));
}

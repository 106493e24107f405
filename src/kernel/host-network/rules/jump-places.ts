/** Finds where our jumps belong among the foreign rules of the table `filter`. */
import { classifyRules, type RuleKind } from '../closing-rules.ts';
import { deniesAll, findAdmittingRule, isOfCalico, parseRule } from '../host-firewall.ts';
import type { ExtraPlaces } from './chain-parts.ts';
import { guardJump, isLastJump } from './extra-jumps.ts';
import { isProxyJump } from './proxy-firewall.ts';

export const openJump = '-j LVS-OPEN';

export interface JumpPlaces extends Omit<ExtraPlaces, 'present'> {
  /** See `RuleTable.ends`. */
  readonly ends: ReadonlyMap<string, number>;
  /** Whether the jump to LVS-OPEN accepts clients that a later rule bans, or kube-proxy drops them before it. */
  readonly isOpenMisplaced: boolean;
  readonly isBehindPodNetwork: boolean;
}

/** These programs take the first place back, so no jump of ours moves ahead of them. */
const isOfPodNetwork = (rule: string): boolean => isOfCalico(rule) || rule.includes('-j KUBE-ROUTER-');
const closesAll = (kind: RuleKind): boolean => kind.is === 'Closing' && kind.scopes.includes('');

/**
 * @param rulesOf returns the rules of a chain without the extra jumps
 * @param text output of `iptables-save`
 */
export function findJumpPlaces(
  rulesOf: (chain: string) => readonly string[],
  text: string,
  isOwn: (chain: string) => boolean,
  hasProxyBypass: boolean,
): JumpPlaces {
  const classify = (chain: string): readonly RuleKind[] =>
    // Calico can be set to keep its rules last, and would undo each move.
    classifyRules(
      rulesOf(chain).map((rule) => (isProxyJump(rule) || isOfCalico(rule) ? '' : rule)),
      text,
      isOwn,
    );
  const kinds = { INPUT: classify('INPUT'), OUTPUT: classify('OUTPUT') };
  const ends = new Map<string, number>();
  const closing = Object.entries(kinds).flatMap(([chain, own]) => {
    const { end, places } = findClosing(chain, rulesOf(chain), own);
    if (end !== undefined) ends.set(chain, end);
    return places;
  });

  const input = rulesOf('INPUT');
  const open = input.indexOf(openJump);
  const later = kinds.INPUT.slice(open);
  const end = later.findIndex((kind) => kind.is === 'End' || closesAll(kind));
  const skipsBan = later.slice(0, end < 0 ? undefined : end).some(({ is }) => is === 'Ban');
  const isBehindProxy = hasProxyBypass && input.slice(0, open).some(isProxyJump);
  const isOpenMisplaced = open >= 0 && open < (ends.get('INPUT') ?? Infinity) && (skipsBan || isBehindProxy);
  if (isOpenMisplaced && end >= 0) ends.set('INPUT', open + end + 1);

  const early = input.slice(0, Math.max(0, input.indexOf(guardJump)));
  const admitting = findAdmittingRule(
    early.map((rule) => (isOfPodNetwork(rule) ? '' : rule.replace(openJump, '-j ACCEPT'))),
    text,
    isOwn,
  );
  const isBehindPodNetwork = findAdmittingRule(early.filter(isOfPodNetwork), text, isOwn) >= 0;
  return {
    ends,
    closing,
    isOpenMisplaced,
    isBehindPodNetwork,
    admitting: admitting < 0 ? undefined : admitting + 1,
  };
}

/** See `RuleTable.starts`. */
export function findStarts(rulesOf: (chain: string) => readonly string[]): ReadonlyMap<string, number> {
  const starts = ['FORWARD', 'OUTPUT'].map(
    (chain) => [chain, [...rulesOf(chain), ''].findIndex((rule) => !isOfPodNetwork(rule)) + 1] as const,
  );
  return new Map(starts.filter(([, position]) => position > 1));
}

/** @returns the position of the rule that closes the chain for all packets, and the closing rules that need extra jumps */
function findClosing(
  chain: string,
  rules: readonly string[],
  kinds: readonly RuleKind[],
): { readonly end?: number; readonly places: ExtraPlaces['closing'] } {
  const guard = rules.indexOf(guardJump);
  const places: ExtraPlaces['closing'][number][] = [];
  for (const [index, kind] of kinds.entries()) {
    if (kind.is !== 'Closing') continue;
    const position = index + 1;
    if (parseRule(rules[index] ?? '').some(deniesAll)) return { end: position, places };
    // Whoever inserts a denial before all other rules wants it to apply.
    if (index < guard) continue;
    if (!closesAll(kind) || rules.slice(index).some(isLastJump))
      places.push(...kind.scopes.map((scope) => ({ chain, position, scope })));
    if (closesAll(kind)) return { end: position, places };
  }
  return { places };
}

/**
 * The one definition of a firewall's closing rule: it denies whatever earlier rules have not accepted, and the director
 * admits its clients before it. It may name an interface, TCP or UDP, the state NEW or the flag SYN, and may lead to a
 * chain that logs first. A rule that names anything else, such as a source, a destination or a port, is a ban.
 */
import {
  deniesAll,
  follow,
  isDenial,
  matchesState,
  overlap,
  parseRule,
  readChains,
  readPorts,
  type ForeignChains,
  type ForeignRule,
} from './host-firewall.ts';

export type RuleKind =
  /** `scopes` are its matches of interface and protocol, each with a space at its end. An empty one means all packets. */
  | { readonly is: 'Closing'; readonly scopes: readonly string[] }
  /** `End` denies the rest too, but is meant for our clients. Our jumps stay on the side of it where they are. */
  | { readonly is: 'Ban' | 'End' | 'Other' };

const scopeMatches = /(?<=^| )(?:! )?-[iop] \S+ /g;
const otherBroadMatches =
  /(?:! )?--(?:(?:ct)?state|comment|limit|limit-burst) \S+ |-m (?:tcp|udp|comment|conntrack|state|limit) |(?<!! )--tcp-flags (?:FIN,)?SYN(?:,RST)?(?:,ACK)? SYN |-m recent --set (?:--(?:name|mask) \S+ |--rsource )*/g;
const groupMatches = /(?<!! )(?:--\w+-type (?:broad|multi|any)cast|-[sd] (?:224\.0\.0\.0\/4|ff00::\/8)) /i;

const isSelective = ({ matches }: ForeignRule): boolean =>
  matches.replaceAll(scopeMatches, '').replaceAll(otherBroadMatches, '') !== '';
const isForClients = (rule: ForeignRule): boolean =>
  matchesState(rule, 'NEW') && !/(?<!! )-p (?!tcp |udp |sctp )/.test(rule.matches);
const isAccept = ({ target }: ForeignRule): boolean => target === 'ACCEPT';

/**
 * Classifies all rules of a built-in chain of the table `filter`, with the chains behind them.
 * @param text output of `iptables-save`
 */
export function classifyRules(
  rules: readonly string[],
  text: string,
  isOwn: (chain: string) => boolean,
): readonly RuleKind[] {
  const parsed = rules.map((rule) => parseRule(rule).filter(({ target }) => !isOwn(target)));
  if (parsed.flat().length === 0) return [];
  const chains = readChains(text, 'filter', isOwn);
  const ours = (text.match(/-A LVS-GUARD-.*(?<!-m udp) -m multiport --dports \S+/g) ?? []).flatMap(readPorts);
  // Until our rules are written, any port may be ours.
  const namesOurs = ({ matches }: ForeignRule): boolean =>
    readPorts(matches).some((named) => ours.length === 0 || ours.some((own) => overlap(named, own)));
  const opensOurs = (rule: ForeignRule): boolean => isAccept(rule) && namesOurs(rule);
  // Before they log, closing chains often drop noise, such as broadcasts and NetBIOS.
  const mayHitClients = (rule: ForeignRule): boolean =>
    isForClients(rule) &&
    !groupMatches.test(rule.matches) &&
    (readPorts(rule.matches).length === 0 || namesOurs(rule));
  const admitsOnlySome = (rule: ForeignRule): boolean =>
    opensOurs(rule)
      ? /(?:^| )(?:-s|-m (?:set|iprange|mac|recent|\w*limit)) /.test(rule.matches)
      : isAccept(rule) &&
        isForClients(rule) &&
        /-m \w*limit /.test(rule.matches) &&
        !rule.matches.includes('port');
  /** Whether a denial comes before all that the firewall opens, before a port of ours, or completes an allow-list or a rate limit. */
  const isAimedAtClients = (index: number): boolean => {
    const [earlier, later] = [
      follow(parsed.slice(0, index + 1).flat(), chains),
      follow(parsed.slice(index + 1).flat(), chains),
    ];
    return earlier.some(admitsOnlySome) || later.some(earlier.some(isAccept) ? opensOurs : isAccept);
  };
  return parsed.map((own, index): RuleKind => {
    if (own.some(deniesAll)) return { is: 'Closing', scopes: [''] };
    const reached = follow(own, chains);
    const bans = reached.filter((rule) => isSelective(rule) && follow([rule], chains).some(isDenial));
    const scopes = listDenied(own, chains, []);
    // The author of a chain that opens a port of ours has thought of our clients.
    if (scopes.length === 0 || reached.some(opensOurs)) return { is: bans.length > 0 ? 'Ban' : 'Other' };
    if (bans.some(mayHitClients) || isAimedAtClients(index)) return { is: 'End' };
    return { is: 'Closing', scopes: scopes.includes('') ? [''] : [...new Set(scopes)] };
  });
}

/** Lists the scopes in which new connections are denied. The kernel refuses chains that form a loop. */
function listDenied(
  rules: readonly ForeignRule[],
  chains: ForeignChains,
  outer: readonly string[],
): readonly string[] {
  const exit = rules.findIndex(({ target }) => target === 'RETURN');
  return rules
    .slice(0, exit < 0 ? undefined : exit)
    .filter((rule) => !isSelective(rule) && isForClients(rule) && !rule.matches.includes('-p sctp '))
    .flatMap((rule) => {
      const all = [...new Set([...outer, ...(rule.matches.match(scopeMatches) ?? [])])];
      const scope = ['-i ', '-o ', '-p '].flatMap(
        (option) => all.find((match) => match.replace('! ', '').startsWith(option)) ?? [],
      );
      // One rule cannot name two interfaces or protocols.
      if (scope.length < all.length) return [];
      return isDenial(rule) ? scope.join('') : listDenied(chains.get(rule.target) ?? [], chains, scope);
    });
}

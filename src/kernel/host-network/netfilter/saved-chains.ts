import { isDestinationNat, parseForeignRule } from '../firewall/foreign-rule.ts';
import type { CommandSteps } from './run-command.ts';

/** A chain as iptables prints it. */
export interface SavedChain {
  /** `-` unless the chain is built in. */
  readonly policy: string;
  /** Its `-A` lines, each with a line break. */
  readonly text: string;
}

export type SavedChains = Map<string, SavedChain>;

const linesPerStep = 10_000;

/**
 * Splits the output of `iptables-save`, or of `iptables -S` behind a line `*TABLE`, into tables and chains. It yields
 * an empty list of commands now and then, so that its caller can give the event loop a turn.
 */
export function* splitSavedText(
  text: string,
): CommandSteps<{ tables: ReadonlyMap<string, SavedChains>; lines: number }> {
  const tables = new Map<string, SavedChains>();
  let chains: SavedChains = new Map();
  let lines = 0;
  const nextLine = (start: number): number => {
    lines++;
    return text.indexOf('\n', start) + 1 || text.length;
  };
  for (let start = 0, pausedAt = 0; start < text.length;) {
    let end = nextLine(start);
    const [, verb, name = '', policy = '-'] =
      /^(\*|:|-[ANP] )(\S+)(?: (\S+))?/.exec(text.slice(start, end)) ?? [];
    if (verb === '*') tables.set(name, (chains = new Map()));
    else if (verb === '-A ') {
      // The rules of a chain are adjacent. A rule without matches and target, which only counts packets, ends after the
      // chain's name.
      while (text.startsWith(`-A ${name} `, end) || text.startsWith(`-A ${name}\n`, end)) end = nextLine(end);
      chains.set(name, { policy: chains.get(name)?.policy ?? '-', text: text.slice(start, end) });
    } else if (verb !== undefined) chains.set(name, { policy, text: '' });
    start = end;
    if (lines - pausedAt < linesPerStep) continue;
    pausedAt = lines;
    yield [];
  }
  return { tables, lines };
}

/** Splits the output of `iptables -S` into chains. */
export function* splitTableText(table: string, text: string): CommandSteps<SavedChains> {
  return (yield* splitSavedText(`*${table}\n${text}`)).tables.get(table) ?? new Map();
}

/** Formats one table as `iptables-save` does. */
export function formatChains(table: string, chains: SavedChains): string {
  const declarations = [...chains].map(([name, { policy }]) => `:${name} ${policy}\n`);
  return [`*${table}\n`, ...declarations, ...[...chains.values()].map(({ text }) => text), 'COMMIT\n'].join(
    '',
  );
}

export function listLines(chain: SavedChain | undefined): readonly string[] {
  return chain?.text.split('\n').slice(0, -1) ?? [];
}

/** Copies a substring, because V8 would otherwise keep the whole long text in memory for it. */
export function copySubstring(text: string): string {
  return Buffer.from(text).toString();
}

/**
 * Reduces the `nat` chains of other programs to those that decide whether a rule of PREROUTING leads to DNAT. If a rule
 * does, only one path to one DNAT rule is kept. So of all the chains of kube-proxy, only three are read and watched.
 * @param read returns undefined for a target that is not a chain of another program
 */
export function* traceDnatPath(
  prerouting: SavedChain | undefined,
  read: (chain: string) => CommandSteps<SavedChain | undefined>,
): CommandSteps<SavedChains> {
  const tracesByChain = new Map<string, Trace>();
  function* traceRule(line: string): CommandSteps<Trace> {
    const rule = parseForeignRule(line.replace(/^-A \S+ ?/, ''));
    if (rule.target === '' || isDestinationNat(rule))
      return { leadsToDnat: isDestinationNat(rule), chains: new Map() };
    const trace = tracesByChain.get(rule.target) ?? (yield* traceChain(rule.target));
    tracesByChain.set(rule.target, trace);
    return trace;
  }
  function* traceChain(name: string): CommandSteps<Trace> {
    const chain = yield* read(name);
    const chains: SavedChains = new Map(chain && [[name, { ...chain, text: '' }]]);
    for (const line of listLines(chain)) {
      const targetTrace = yield* traceRule(line);
      if (targetTrace.leadsToDnat)
        return {
          ...targetTrace,
          chains: new Map(targetTrace.chains).set(name, { policy: '-', text: `${line}\n` }),
        };
      for (const entry of targetTrace.chains) chains.set(...entry);
    }
    return { leadsToDnat: false, chains };
  }
  const kept: SavedChains = new Map();
  for (const line of listLines(prerouting))
    for (const entry of (yield* traceRule(line)).chains) kept.set(...entry);
  return kept;
}

interface Trace {
  /** Whether the rule or chain leads to DNAT. */
  readonly leadsToDnat: boolean;
  /** The chains that show this result: one path to a DNAT rule, or else all chains that were visited. */
  readonly chains: SavedChains;
}

/** Reads what BIRD says on its control socket. Each line begins with a code, or with a space that repeats the last one. */

export interface ProtocolReport {
  /** The state of RFC 4271, such as `Established`. */
  readonly state: string;
  readonly lastError: string | undefined;
  /** The number of routes that BIRD announces in the session. */
  readonly exportedRouteCount: number;
  /** Changes whenever the announced routes do. */
  readonly revision: string;
}

/** A reply ends with a line that has a space after its code. */
export function findReplyEnd(text: string): number | undefined {
  const last = /^\d{4} .*\n/m.exec(text);
  return last === null ? undefined : last.index + last[0].length;
}

/** Codes from 8000 on are errors. */
export function findReplyError(reply: string): string | undefined {
  return /^[89]\d{3} (.*)$/m.exec(reply)?.[1];
}

/** Reads `show protocols all`. @returns the BGP protocols by name */
export function parseProtocols(reply: string): ReadonlyMap<string, ProtocolReport> {
  const protocols = new Map<string, ProtocolReport>();
  for (const block of reply.split(/^1002-/m).slice(1)) {
    const [, name] = /^(\w+) +BGP /.exec(block) ?? [];
    if (name === undefined) continue;
    const field = (label: string) =>
      new RegExp(`^(?:\\d{4}-)? +${label}: +(.*)$`, 'm').exec(block)?.[1]?.trim();
    protocols.set(name, {
      state: field('BGP state') ?? 'Idle',
      lastError: field('Last error'),
      exportedRouteCount: Number(/(\d+) exported/.exec(field('Routes') ?? '')?.[1] ?? 0),
      revision: [block.split('\n', 1)[0], field('Export updates'), field('Export withdraws')].join(),
    });
  }
  return protocols;
}

/** Reads `show route`. */
export function parsePrefixes(reply: string): readonly string[] {
  return reply.match(/(?<=^(?:\d{4}-| ))[\da-f.:]+\/\d+(?= )/gm) ?? [];
}

/** Reads `show bfd sessions`. @returns the neighbours whose session is up */
export function parseBfdNeighbours(reply: string): readonly string[] {
  return reply.match(/(?<=^(?:\d{4}-| ))[\da-f.:]+(?= +\S+ +Up )/gm) ?? [];
}

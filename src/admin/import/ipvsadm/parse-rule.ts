import { quote, sourceError, type SourceLocation } from '../notes.ts';
import { splitWords } from '../table/source-words.ts';

/** The options of ipvsadm(8) that change something: the short name, and the number of values (-1: one or none). */
const options = {
  'add-service': ['A', 0],
  'edit-service': ['E', 0],
  'delete-service': ['D', 0],
  clear: ['C', 0],
  'add-server': ['a', 0],
  'edit-server': ['e', 0],
  'delete-server': ['d', 0],
  set: ['', 3],
  'start-daemon': ['', 1],
  'stop-daemon': ['', -1],
  'tcp-service': ['t', 1],
  'udp-service': ['u', 1],
  'sctp-service': ['', 1],
  'fwmark-service': ['f', 1],
  ipv6: ['6', 0],
  scheduler: ['s', 1],
  'sched-flags': ['b', 1],
  persistent: ['p', -1],
  netmask: ['M', 1],
  pe: ['', 1],
  ops: ['o', 0],
  'real-server': ['r', 1],
  gatewaying: ['g', 0],
  ipip: ['i', 0],
  masquerading: ['m', 0],
  'tun-type': ['', 1],
  'tun-port': ['', 1],
  'tun-nocsum': ['', 0],
  'tun-csum': ['', 0],
  'tun-remcsum': ['', 0],
  weight: ['w', 1],
  'u-threshold': ['x', 1],
  'l-threshold': ['y', 1],
  numeric: ['n', 0],
  syncid: ['', 1],
  'sync-maxlen': ['', 1],
  'mcast-interface': ['', 1],
  'mcast-group': ['', 1],
  'mcast-port': ['', 1],
  'mcast-ttl': ['', 1],
} as const;

export type Option = keyof typeof options;

/** The options of one line by their long names. Several values are joined by blanks. */
export type RuleOptions = ReadonlyMap<Option, string>;

const names = Object.keys(options) as Option[];
const importHint = 'import the output of "ipvsadm -Sn"';

/** Parses a line of `ipvsadm -S`, or the command that makes the same entry. @throws LvsError LVS_IMPORT_INVALID */
export function parseRule(line: string, at: SourceLocation): RuleOptions {
  if (line.startsWith('IP Virtual Server version'))
    throw sourceError(at, `this is a listing of ipvsadm -L; ${importHint}`);
  const words = [...splitWords(line, at)];
  if (words[0] === 'sudo') words.shift();
  if (/(?:^|\/)ipvsadm$/.test(words[0] ?? '')) words.shift();
  else if (words[0]?.startsWith('-') === false)
    throw sourceError(at, `this is not a rule of ipvsadm; ${importHint}`);
  const rule = new Map<Option, string>();
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const [, long, inlineValue, letter, rest] = /^(?:--([^=]+)(?:=(.*))?|-(.)(.+)?)$/.exec(word) ?? [];
    const name = names.find((option) => option === long || options[option][0] === letter);
    if (name === undefined)
      throw sourceError(at, `${quote(word)} is not an option that changes the table; ${importHint}`);
    if (rule.has(name)) throw sourceError(at, `--${name} is given twice`);
    const [, valueCount] = options[name];
    // Short options can be joined, as in -At, and a short option can be joined with its value, as in -w5.
    if (rest !== undefined) words.unshift(valueCount === 0 ? `-${rest}` : rest);
    if (inlineValue !== undefined) words.unshift(inlineValue);
    const values = words.splice(
      0,
      valueCount === -1 ? Number(words[0]?.startsWith('-') === false) : valueCount,
    );
    if (values.length < valueCount) throw sourceError(at, `--${name} lacks its value`);
    rule.set(name, values.join(' '));
  }
  return rule;
}

/** Returns which of some options the rule has. @throws LvsError LVS_IMPORT_INVALID if it has several */
export function findOption<Name extends Option>(
  rule: RuleOptions,
  choices: readonly Name[],
  at: SourceLocation,
): Name | undefined {
  const [first, second] = choices.filter((name) => rule.has(name));
  if (second !== undefined) throw sourceError(at, `--${first} and --${second} exclude each other`);
  return first;
}

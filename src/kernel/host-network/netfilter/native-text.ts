/**
 * Prints a rule of nf_tables about as iptables would, for a chain that iptables refuses to list. It covers what decides
 * who passes a firewall. Any other condition becomes `-m unreadable`, which may select any clients.
 */
import type { MessageReader } from '#netlink';
import { unreadableVerdict } from '../firewall/foreign-rule.ts';
import { descend, listExpressions, listItems, type Expression } from './native-rules.ts';
import { NFGENMSG_LENGTH } from './nftables-events.ts';

export interface PrintedRule {
  readonly handle: bigint;
  /** Without `-A CHAIN`. A set of ports stands as `--dports @NAME`. */
  readonly text: string;
  readonly target: string | undefined;
  /** Whether iptables has written it, to accept by the state of conntrack. Nearly every firewall has such a rule. */
  readonly isIptablesFirewall: boolean;
  /** iptables prints such a rule without that condition, and reports no error. */
  readonly hasSet: boolean;
}

export const unreadable = '-m unreadable';
/** Stands for any comment. Only its presence matters, because a DROP with one is not the end of a firewall. */
const comment = '-m comment --comment ...';
const syn = '--tcp-flags FIN,SYN,RST,ACK SYN';

// include/uapi/linux/netfilter/nf_tables.h and nf_tables_compat.h
export const NFTA_RULE_HANDLE = 3;
const NFTA_RULE_USERDATA = 7;
const NFTA_SET_ELEM_LIST_ELEMENTS = 3;
const NFTA_SET_ELEM = { KEY: 1, FLAGS: 3 } as const;
const NFTA_META_KEY = 2;
const NFTA_LOOKUP = { SET: 1, DREG: 3, FLAGS: 5 } as const;
const NFTA_RANGE = { OP: 2, FROM: 3, TO: 4 } as const;
const NFTA_PAYLOAD = { BASE: 2, OFFSET: 3, LEN: 4 } as const;
const NFTA_CMP = { OP: 2, DATA: 3 } as const;
const NFTA_COMPAT = { NAME: 1, INFO: 3 } as const;
const NFTA_VERDICT = { CODE: 1, CHAIN: 2 } as const;
const [NFTA_CT_KEY, NFTA_BITWISE_MASK, NFTA_IMMEDIATE_DATA] = [2, 4, 2];
const [NFTA_DATA_VALUE, NFTA_DATA_VERDICT] = [1, 2];
const [NFT_CMP_NEQ, NFT_GOTO, NFPROTO_IPV4] = [1, -4, 2];

type Field = '-i' | '-o' | '-p' | '--dport' | '--tcp-flags' | 'state';

const metaFields: Readonly<Record<number, Field>> = { 6: '-i', 7: '-o', 16: '-p' };
const verdicts: Readonly<Record<number, string>> = { 0: 'DROP', 1: 'ACCEPT', [-5]: 'RETURN' };
const protocols: Readonly<Record<number, string>> = {
  1: 'icmp',
  6: 'tcp',
  17: 'udp',
  58: 'ipv6-icmp',
  132: 'sctp',
};
const statements: Readonly<Record<string, string>> = {
  reject: 'REJECT',
  queue: 'NFQUEUE',
  redir: 'REDIRECT',
};
/** These let every packet go on. */
const passing: ReadonlySet<string> = new Set(['counter', 'log', 'masq', 'nat', 'notrack']);

export function printNativeRule(message: MessageReader): PrintedRule {
  const matches: (string | undefined)[] = [];
  let field: Field | undefined;
  let mask: Buffer | undefined;
  let verdict: { readonly option: string; readonly target: string | undefined } | undefined;
  let [hasIptablesState, hasSet] = [false, false];
  for (const expression of listExpressions(message)) {
    const { name, data } = expression;
    if (name === 'meta' || name === 'payload' || name === 'ct')
      [field, mask] = [readField(expression, message.u8(0) === NFPROTO_IPV4), undefined];
    else if (name === 'bitwise') mask = toBuffer(data(NFTA_BITWISE_MASK, NFTA_DATA_VALUE));
    else if (name === 'cmp') matches.push(printComparison(expression, field, mask));
    else if (name === 'range') matches.push(printRange(expression, field));
    else if (name === 'lookup') {
      hasSet = true;
      const isMap = data(NFTA_LOOKUP.DREG) !== undefined;
      // A map of verdicts may admit some clients and ban others. One by state only bans.
      if (isMap) verdict = { option: '-j', target: field === 'state' ? 'DROP' : unreadableVerdict };
      const not = data(NFTA_LOOKUP.FLAGS)?.u32be('flags') === 1 ? '! ' : '';
      const set = data(NFTA_LOOKUP.SET)?.string('set');
      matches.push(field === '--dport' && !isMap ? `${not}--dports @${set}` : undefined);
    } else if (name === 'match') {
      const printed = printMatch(
        data(NFTA_COMPAT.NAME)?.string('match') ?? '',
        toBuffer(data(NFTA_COMPAT.INFO)),
      );
      hasIptablesState ||= printed?.includes('--state') === true;
      matches.push(printed);
    } else if (name === 'immediate') verdict = readVerdict(expression) ?? verdict;
    else if (name === 'target') verdict = { option: '-j', target: data(NFTA_COMPAT.NAME)?.string('target') };
    else if (name in statements) verdict = { option: '-j', target: statements[name] };
    else if (!passing.has(name)) matches.push(undefined);
  }
  const attribute = (type: number) => descend(message.attributes(NFGENMSG_LENGTH, 'rule'), type);
  if (attribute(NFTA_RULE_USERDATA) !== undefined) matches.push(comment);
  const target = verdict?.target;
  const words = [
    ...new Set(matches.map((match) => match ?? unreadable)),
    target && `${verdict?.option} ${target}`,
  ];
  return {
    handle: toBuffer(attribute(NFTA_RULE_HANDLE)).readBigUInt64BE(),
    text: words.filter(Boolean).join(' '),
    target,
    isIptablesFirewall: hasIptablesState && target === 'ACCEPT',
    hasSet,
  };
}

const toBuffer = (reader: ReturnType<typeof descend>): Buffer => Buffer.from(reader?.bytes('data') ?? []);

function readField({ name, data }: Expression, isIpv4: boolean): Field | undefined {
  const number = (type: number) => data(type)?.u32be(name);
  if (name === 'ct') return number(NFTA_CT_KEY) === 0 ? 'state' : undefined;
  if (name === 'meta') return metaFields[number(NFTA_META_KEY) ?? -1];
  const place = [NFTA_PAYLOAD.BASE, NFTA_PAYLOAD.OFFSET, NFTA_PAYLOAD.LEN].map(number).join();
  if (place === (isIpv4 ? '1,9,1' : '1,6,1')) return '-p';
  return place === '2,2,2' ? '--dport' : place === '2,13,1' ? '--tcp-flags' : undefined;
}

function printRange({ data }: Expression, field: Field | undefined): string | undefined {
  if (field !== '--dport') return undefined;
  const ports = [NFTA_RANGE.FROM, NFTA_RANGE.TO].map((end) =>
    toBuffer(data(end, NFTA_DATA_VALUE)).readUInt16BE(),
  );
  return `${data(NFTA_RANGE.OP)?.u32be('operator') === NFT_CMP_NEQ ? '! ' : ''}--dport ${ports.join(':')}`;
}

/** Decodes the elements of a set of ports. A range is its first port, and an element that marks the port behind it. */
export function decodePorts(
  message: MessageReader,
): readonly { readonly port: number; readonly isEnd: boolean }[] {
  return Array.from(listItems(message, NFTA_SET_ELEM_LIST_ELEMENTS), (element) => ({
    port: element(NFTA_SET_ELEM.KEY, NFTA_DATA_VALUE)?.u16be('port') ?? 0,
    isEnd: ((element(NFTA_SET_ELEM.FLAGS)?.u32be('flags') ?? 0) & 1) === 1,
  }));
}

export function printPorts(elements: ReturnType<typeof decodePorts>): string {
  const sorted = elements.toSorted((a, b) => a.port - b.port || Number(b.isEnd) - Number(a.isEnd));
  const hasRanges = sorted.some(({ isEnd }) => isEnd);
  const ports = sorted.flatMap(({ port, isEnd }, index) =>
    isEnd ? [] : hasRanges ? `${port}:${(sorted[index + 1]?.port ?? 65_536) - 1}` : port,
  );
  return ports.join() || '0';
}

function printComparison(
  { data }: Expression,
  field: Field | undefined,
  mask: Buffer | undefined,
): string | undefined {
  const operator = data(NFTA_CMP.OP)?.u32be('operator') ?? 0;
  const value = toBuffer(data(NFTA_CMP.DATA, NFTA_DATA_VALUE));
  if (field === undefined || operator > NFT_CMP_NEQ) return undefined;
  const isNegated = operator === NFT_CMP_NEQ;
  // A list of states is a mask, whose result must not be zero.
  if (field === 'state')
    return printStates((mask ?? value).readUInt32LE(), 64, isNegated === (mask === undefined));
  if (field === '--tcp-flags')
    return isSyn(mask?.[0], value[0]) ? `${isNegated ? '! ' : ''}${syn}` : undefined;
  if (mask !== undefined) return undefined;
  const option = `${isNegated ? '! ' : ''}${field}`;
  if (field === '--dport') return `${option} ${value.readUInt16BE()}`;
  if (field === '-p') return `${option} ${protocols[value.readUInt8()] ?? value.readUInt8()}`;
  const [device = '', end] = value.toString('latin1').split('\0');
  return /^\w[\w.@-]*$/.test(device) ? `${option} ${device}${end === undefined ? '+' : ''}` : undefined;
}

const isSyn = (mask: number | undefined, flags: number | undefined): boolean =>
  mask === 0x17 && flags === 0x02;

/** Prints `--state` and not `--ctstate`, so that no rule is taken for a jump of kube-proxy, which we would write anew. */
function printStates(bits: number, UNTRACKED: number, isNegated: boolean): string {
  const states = Object.entries({ INVALID: 1, ESTABLISHED: 2, RELATED: 4, NEW: 8, UNTRACKED });
  const names = states.flatMap(([name, bit]) => ((bits & bit) === 0 ? [] : name));
  return names.length === 0 ? unreadable : `-m state ${isNegated ? '! ' : ''}--state ${names.join()}`;
}

/** @param info the structure of the same name in include/uapi/linux/netfilter */
function printMatch(name: string, info: Buffer): string | undefined {
  const short = (offset: number): number => (offset + 2 > info.length ? 0 : info.readUInt16LE(offset));
  const isZero = (start: number, end: number): boolean =>
    info.subarray(start, end).every((byte) => byte === 0);
  switch (name) {
    case 'comment':
      return comment;
    case 'conntrack':
      // The flag 0x2000 only tells that the user wrote `-m state`.
      return (short(146) & ~0x2000) === 1 ? printStates(short(150), 256, short(148) !== 0) : undefined;
    case 'tcp':
    case 'udp':
      if (name === 'tcp' && isSyn(info[9], info[10]) && short(2) === 65_535 && isZero(0, 2) && isZero(11, 12))
        return `--dport ${short(4)}:${short(6)} ${syn}`.replace('--dport 0:65535 ', '');
      return short(0) === 0 && short(2) === 65_535 && isZero(8, name === 'tcp' ? 12 : 9)
        ? `--dport ${short(4)}:${short(6)}`
        : undefined;
    case 'multiport': {
      const ports = Array.from(
        { length: info[1] ?? 0 },
        (_, at) => `${short(2 + 2 * at)}${info[32 + at] ? ':' : ','}`,
      );
      return info[0] === 1 && isZero(47, 48) ? `--dports ${ports.join('').slice(0, -1)}` : undefined;
    }
    default:
      return undefined;
  }
}

function readVerdict({
  data,
}: Expression): { readonly option: string; readonly target: string | undefined } | undefined {
  const part = (type: number) => data(NFTA_IMMEDIATE_DATA, NFTA_DATA_VERDICT, type);
  const code = part(NFTA_VERDICT.CODE)?.u32be('verdict');
  if (code === undefined) return undefined;
  const target = part(NFTA_VERDICT.CHAIN)?.string('chain') ?? verdicts[code | 0];
  return { option: (code | 0) === NFT_GOTO ? '-g' : '-j', target };
}

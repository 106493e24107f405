import type { AttributeReader, MessageReader } from '#netlink';
import type { FirewallStateRule } from '../types.ts';
import { NFGENMSG_LENGTH } from './nftables-events.ts';

// include/uapi/linux/netfilter/nf_tables.h and nf_conntrack_common.h
const NFTA_RULE_CHAIN = 2;
const NFTA_RULE_EXPRESSIONS = 4;
const NFTA_EXPR_NAME = 1;
const NFTA_EXPR_DATA = 2;
const NFTA_CT_KEY = 2;
const NFTA_BITWISE_MASK = 4;
const NFTA_CMP_DATA = 3;
const NFTA_LOOKUP_SET = 1;
const NFTA_IMMEDIATE_DATA = 2;
const NFTA_DATA_VALUE = 1;
const NFTA_DATA_VERDICT = 2;
const NFTA_VERDICT_CODE = 1;
const NFTA_SET_ELEM_LIST_ELEMENTS = 3;
const NFTA_SET_ELEM_KEY = 1;
const NFTA_SET_ELEM_DATA = 2;
const NFT_CT_STATE = 0;
const NFT_CT_MARK = 3;
const NF_DROP = 0;
const [INVALID, NEW, UNTRACKED] = [1, 8, 64];

/** What a native rule, which another program has written with nft, does with the states of conntrack. */
export interface NativeRule {
  /** The conntrack states that it tests for, as a bit mask. */
  readonly states: number;
  /** The set or map in which it looks the state up. */
  readonly set?: string | undefined;
  readonly verdict: 'Deny' | 'Pass' | undefined;
  readonly chain?: string | undefined;
}

/** Returns the attribute at the end of a path of nested ones. */
export function findAttribute(
  reader: AttributeReader | undefined,
  ...[type, ...rest]: readonly number[]
): AttributeReader | undefined {
  while (reader?.next() === true)
    if (reader.type === type)
      return rest.length === 0 ? reader : findAttribute(reader.nested('nf_tables'), ...rest);
  return undefined;
}

type FindAttribute = (...path: readonly number[]) => AttributeReader | undefined;

/** Iterates over a list attribute. An item can be read only until the next one is taken. */
export function* listItems(message: MessageReader, type: number): Generator<FindAttribute> {
  const list = findAttribute(message.attributes(NFGENMSG_LENGTH, 'nf_tables'), type)?.nested('list');
  while (list?.next() === true) yield (...path) => findAttribute(list.nested('item'), ...path);
}

/** An expression of an nf_tables rule. Its data can be read only until the next expression is taken. */
export interface Expression {
  readonly name: string;
  readonly data: FindAttribute;
}

export function* listExpressions(message: MessageReader): Generator<Expression> {
  for (const item of listItems(message, NFTA_RULE_EXPRESSIONS))
    yield {
      name: item(NFTA_EXPR_NAME)?.string('name') ?? '',
      data: (...path) => item(NFTA_EXPR_DATA, ...path),
    };
}

function readVerdict(item: FindAttribute, ...path: readonly number[]): NativeRule['verdict'] {
  const code = item(...path, NFTA_DATA_VERDICT, NFTA_VERDICT_CODE)?.u32be('verdict');
  if (code === undefined) return undefined;
  return code === NF_DROP ? 'Deny' : 'Pass';
}

/** Returns undefined for a rule that neither uses conntrack, nor passes packets, nor denies them all. */
export function decodeNativeRule(message: MessageReader): NativeRule | undefined {
  let [states, isSelective, isStateLoaded] = [0, false, false];
  let set: string | undefined;
  let verdict: NativeRule['verdict'];
  for (const { name, data } of listExpressions(message)) {
    if (isStateLoaded && name === 'lookup') set = data(NFTA_LOOKUP_SET)?.string('set');
    if (isStateLoaded && (name === 'bitwise' || name === 'cmp')) {
      const value = data(name === 'cmp' ? NFTA_CMP_DATA : NFTA_BITWISE_MASK, NFTA_DATA_VALUE);
      // A longer value is a concatenation, and an error here would hide the whole table.
      if (value?.bytes('states').length === 4) states |= value.u32('states');
    }
    const key = name === 'ct' ? data(NFTA_CT_KEY)?.u32be('key') : undefined;
    isStateLoaded = key === NFT_CT_STATE;
    // A rule that uses the connection's mark or counts connections needs tracked packets, like one that tests for NEW.
    if (key === NFT_CT_MARK || name === 'connlimit') return { states: NEW, verdict: undefined };
    isSelective ||= name === 'cmp' || name === 'lookup' || name === 'range';
    if (name === 'reject') verdict = 'Deny';
    if (name === 'immediate') verdict = readVerdict(data, NFTA_IMMEDIATE_DATA);
  }
  const deniesAll = verdict === 'Deny' && !isSelective;
  if (states === 0 && set === undefined && !deniesAll && verdict !== 'Pass') return undefined;
  const chain = findAttribute(message.attributes(NFGENMSG_LENGTH, 'nf_tables'), NFTA_RULE_CHAIN)?.string(
    'chain',
  );
  return { states, set, verdict, chain };
}

/** Decodes the elements of a set of states. Those of a map have their own verdicts. */
export function decodeStateElements(message: MessageReader): readonly NativeRule[] {
  return Array.from(listItems(message, NFTA_SET_ELEM_LIST_ELEMENTS), (element) => ({
    states: element(NFTA_SET_ELEM_KEY, NFTA_DATA_VALUE)?.u32('state') ?? 0,
    verdict: readVerdict(element, NFTA_SET_ELEM_DATA),
  }));
}

/** Whether an element of a map of states may let a new connection pass. The element `*` names no state. */
export const mayAdmitNew = ({ states, verdict }: NativeRule): boolean =>
  verdict !== 'Deny' && (states === 0 || (states & NEW) !== 0);

/** Replaces a rule that looks the state up in a set or map by one rule for each verdict of the elements. */
export function resolveSet(rule: NativeRule, elements: readonly NativeRule[]): readonly NativeRule[] {
  return [...Map.groupBy(elements, ({ verdict }) => verdict ?? rule.verdict)].map(([verdict, group]) => ({
    verdict,
    chain: rule.chain,
    states: group.reduce((all, { states }) => all | states, 0),
  }));
}

/** Whether a chain surely drops packets that conntrack finds INVALID. */
export function dropsAllInvalid(rules: readonly NativeRule[], hasDropPolicy: boolean): boolean {
  const deciding = rules.find(
    ({ states, verdict }) => verdict !== undefined && (states === 0 || (states & INVALID) !== 0),
  );
  return deciding === undefined ? hasDropPolicy : deciding.verdict === 'Deny';
}

/**
 * Sums up what the rules of one table do with the states of conntrack. `TestsNew`: a rule treats NEW and untracked
 * packets differently. `NativeDropsInvalid`: INVALID packets may be dropped. `AdmitsOnlyNew`: NEW packets pass, and
 * untracked ones do not.
 * @param hasDropPolicy whether a chain of the table has the policy `drop`
 */
export function findNativeStateRules(
  rules: readonly NativeRule[],
  hasDropPolicy: boolean,
): readonly FirewallStateRule[] {
  const onlyFor = (state: number) => rules.filter(({ states }) => (states & (NEW | UNTRACKED)) === state);
  const has = (state: number, wanted: NativeRule['verdict']) =>
    onlyFor(state).some(({ verdict }) => verdict === wanted);
  const deniesRest = hasDropPolicy || rules.some(({ states, verdict }) => states === 0 && verdict === 'Deny');
  const found: FirewallStateRule[] = [];
  if (onlyFor(NEW).length + onlyFor(UNTRACKED).length > 0) found.push('TestsNew');
  if (rules.some(({ states }) => (deniesRest ? states : states & INVALID) !== 0))
    found.push('NativeDropsInvalid');
  if (((deniesRest && has(NEW, 'Pass')) || has(UNTRACKED, 'Deny')) && !has(UNTRACKED, 'Pass'))
    found.push('AdmitsOnlyNew');
  return found;
}

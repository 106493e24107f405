import { isRecord } from '#base';
import { maxFileDocuments, maxObjectCharacters } from './limits.ts';
import type { DocumentText } from './position.ts';
import { parseYaml } from './yaml.ts';

interface Piece {
  readonly text: string;
  readonly offset: number;
}

/** A List is split into its items from this length on, because the parser needs 100 times its size in memory. */
const minSplitListLength = 256 * 1024;

/**
 * Splits a file into documents, JSON objects and the items of long Lists. Results are cached by piece, so an edit
 * parses only the changed one again.
 * @returns undefined if there are more than `maxFileDocuments`
 */
export function splitDocuments(text: string): readonly DocumentText[] | undefined {
  const documents: DocumentText[] = [];
  let firstLine = 1;
  let lineStart = 0;
  let newline = text.indexOf('\n');
  for (const { text: piece, offset } of split(text)) {
    if (documents.length === maxFileDocuments) return undefined;
    for (; newline >= 0 && newline < offset; newline = text.indexOf('\n', lineStart)) {
      firstLine++;
      lineStart = newline + 1;
    }
    documents.push({ text: piece, firstLine, firstColumn: offset - lineStart + 1 });
  }
  return documents;
}

function* split(text: string): Generator<Piece> {
  for (const document of splitAtMarkers(text))
    for (const piece of splitJsonStream(document)) yield* splitList(piece);
}

/**
 * Splits before every `---` at the beginning of a line. This needs no parser: YAML forbids such a line inside every
 * scalar (YAML 1.2.2, production c-forbidden). A file with directives is not split, because they apply to what follows.
 */
function* splitAtMarkers(text: string): Generator<Piece> {
  let start = 0;
  const pieceUpTo = (end: number) => ({
    text: text.slice(start, end).replace(/^---#/, '--- #'),
    offset: start,
  });
  for (const { index } of /^%[A-Z]/m.test(text) ? [] : text.matchAll(/\n---(?![^\s#])/g)) {
    yield pieceUpTo(index + 1);
    start = index + 1;
  }
  yield pieceUpTo(text.length);
}

/** Splits JSON objects that follow each other, as jq and cat write them. */
function* splitJsonStream(piece: Piece): Generator<Piece> {
  const { text, offset } = piece;
  let start = 0;
  for (let open = isJson(text) ? text.indexOf('{') : -1; open >= 0;) {
    const end = endOfJson(text, open);
    const separator = matchAt(/\s*(?:null\s+)*(?=\{)/y, text, end);
    if (separator === undefined) break;
    yield { text: text.slice(start, end), offset: offset + start };
    start = open = end + separator.length;
  }
  yield { text: text.slice(start), offset: offset + start };
}

function isJson(text: string): boolean {
  return /^(?:---)?\s*\{\s*"/.test(text);
}

/** Returns the offset after the bracket that closes the one at `start`, or the length of the text. */
function endOfJson(text: string, start: number): number {
  let depth = 0;
  let isInString = false;
  for (let at = start; at < text.length; at++) {
    const character = text[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += character === '\\' ? 1 : 0;
    else if (character === '{' || character === '[') depth++;
    else if ((character === '}' || character === ']') && --depth === 0) return at + 1;
  }
  return text.length;
}

/** The items of a List, and the text that remains without them. */
interface Items {
  readonly items: readonly Piece[];
  readonly textWithoutItems: string;
}

function splitList(piece: Piece): readonly Piece[] {
  const { text, offset } = piece;
  if (text.length < minSplitListLength) return [piece];
  const found = isJson(text) ? findJsonItems(text) : findBlockItems(text);
  if (found === undefined) return [piece];
  if (found.items.length > maxFileDocuments || isEmptyList(found.textWithoutItems))
    return found.items.map((item) => ({ text: item.text, offset: offset + item.offset }));
  // A List that is cut off is invalid. The text before its items is enough to report that, and parsing all items at
  // once could exhaust memory.
  return text.length > maxObjectCharacters && isCutOff(text, found.textWithoutItems)
    ? [{ text: found.textWithoutItems, offset }]
    : [piece];
}

/**
 * Whether the text of a List ends among its items. kubectl prints the kind and the closing brackets after the items, so
 * a List that is cut off lacks them.
 */
function isCutOff(text: string, textWithoutItems: string): boolean {
  if (!text.startsWith(textWithoutItems)) return false;
  const [document] = parseYaml(textWithoutItems);
  return (
    document?.problem !== undefined || (isRecord(document?.value) && document.value['kind'] === undefined)
  );
}

function isEmptyList(textWithoutItems: string): boolean {
  const [document, ...others] = parseYaml(textWithoutItems);
  if (others.length > 0 || document?.problem !== undefined || !isRecord(document?.value)) return false;
  const { kind, items } = document.value;
  return kind === 'List' && items !== undefined && [items ?? []].flat().length === 0;
}

function findJsonItems(text: string): Items | undefined {
  const head = /"items"\s*:\s*\[\s*(?=\{)/.exec(text);
  if (head === null) return undefined;
  const first = head.index + head[0].length;
  const items: Piece[] = [];
  for (let start = first; ;) {
    const end = endOfJson(text, start);
    items.push({ text: text.slice(start, end), offset: start });
    const separator = matchAt(/\s*,\s*(?=\{)/y, text, end);
    if (separator === undefined || items.length > maxFileDocuments)
      return { items, textWithoutItems: text.slice(0, first) + text.slice(end) };
    start = end + separator.length;
  }
}

/**
 * Finds the items of a List in block style. Whatever belongs to an item is indented more than its dash. Only a YAML
 * alias could connect two items, so a text with anchors and aliases is not split.
 */
function findBlockItems(text: string): Items | undefined {
  const key = /^items: *(?:#.*)?$/m.exec(text);
  if (key === null || (/[\s[,]&[\w-]+\s/.test(text) && /[\s[,]\*[\w-]/.test(text))) return undefined;
  const first = key.index + key[0].length;
  const items: Piece[] = [];
  let [start, end, indent] = [-1, text.length, -1];
  const endItemAt = (at: number) =>
    start >= 0 && items.push({ text: text.slice(start, at).replace('-', ' '), offset: start });
  const lines = /\n( *)(-(?=\s)|[^\s#])/g;
  lines.lastIndex = first;
  for (const { index, 1: spaces = '', 2: opener } of text.matchAll(lines)) {
    if (indent < 0) indent = spaces.length;
    if (spaces.length > indent) continue;
    if (spaces.length < indent || opener !== '-' || items.length > maxFileDocuments) {
      end = index + 1;
      break;
    }
    endItemAt(index + 1);
    start = index + 1;
  }
  endItemAt(end);
  return items.length === 0
    ? undefined
    : { items, textWithoutItems: `${text.slice(0, first)}\n${text.slice(end)}` };
}

function matchAt(sticky: RegExp, text: string, offset: number): string | undefined {
  sticky.lastIndex = offset;
  return sticky.exec(text)?.[0];
}

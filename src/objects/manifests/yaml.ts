import {
  Composer,
  Lexer,
  Parser,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  type Document,
  type Node,
  type YAMLError,
} from 'yaml';
import type { FieldPath } from '#api';
import { formatNumber } from '#base';
import { maxDocumentTokens, maxNesting, maxObjectCharacters, maxObjectTokens } from './limits.ts';
import { parseSimpleYaml } from './simple-yaml.ts';
import {
  convertDocument,
  nestingMessage,
  YamlFailure,
  type YamlError,
  type YamlValue,
} from './yaml-value.ts';

export interface YamlDocument extends YamlValue {
  /** The first mistake. With one, `value` contains only what could be read, and serves only to name the object. */
  readonly problem: YamlError | undefined;
}

/**
 * Parses YAML 1.2 (and so JSON) with merge keys, within the limits. Like kubectl, it tolerates duplicate keys, unknown
 * tags, a comment directly after a quote, and missing indentation inside brackets and quotes. Documents without content
 * are omitted. Never throws for mistakes in the text.
 */
export function parseYaml(text: string): readonly YamlDocument[] {
  // The fast path reads only simple YAML. Text this short cannot exceed a limit on size.
  const value = text.length <= maxObjectTokens ? parseSimpleYaml(text) : undefined;
  return value === undefined
    ? parseAnyYaml(text)
    : [{ value, warnings: [], ambiguous: [], problem: undefined }];
}

/** `parseYaml` without its fast path. */
export function parseAnyYaml(text: string): readonly YamlDocument[] {
  try {
    return composeDocuments(text).map((document) => readDocument(document, text));
  } catch (error) {
    return [unreadableDocument(describeFailure(error))];
  }
}

/**
 * Returns the offset of the key (or list entry) at a path, in one of the documents of `parseYaml`. For a missing or
 * merged field it returns the offset of the deepest existing key of the path.
 */
export function locateInYaml(text: string, documentIndex: number, path: FieldPath): number {
  const documents = composeCached(text);
  const document = documents[documentIndex];
  let offset = document?.contents?.range?.[0] ?? 0;
  let node = document?.contents ?? undefined;
  for (const step of path) {
    if (isAlias(node) && document !== undefined) node = node.resolve(document);
    const found: LocatedNode | undefined = findStep(node, step);
    if (found === undefined) break;
    offset = found.offset;
    node = found.node;
  }
  return offset;
}

/** Weakly caches the last composed text, so that locating thousands of mistakes in it composes it only once. */
let lastComposed: { readonly text: string; readonly documents: WeakRef<readonly Document[]> } | undefined;

function composeCached(text: string): readonly Document[] {
  const cached = lastComposed?.text === text ? lastComposed.documents.deref() : undefined;
  if (cached !== undefined) return cached;
  let documents: readonly Document[] = [];
  try {
    documents = composeDocuments(text);
  } catch {
    // The error was reported when the text was parsed.
  }
  lastComposed = { text, documents: new WeakRef(documents) };
  return documents;
}

interface LocatedNode {
  readonly offset: number;
  readonly node: Node | undefined;
}

function findStep(node: Node | null | undefined, step: string | number): LocatedNode | undefined {
  if (isSeq<Node>(node) && typeof step === 'number') {
    const item = node.items[step];
    const offset = item?.range?.[0];
    return offset === undefined ? undefined : { offset, node: item };
  }
  if (isMap<Node, Node | null>(node)) {
    // Of duplicate keys, the last one counts.
    for (const { key, value } of node.items.toReversed()) {
      const offset = key.range?.[0];
      if (isScalar(key) && String(key.value) === String(step) && offset !== undefined) {
        return { offset, node: value ?? undefined };
      }
    }
  }
  return undefined;
}

function composeDocuments(text: string): readonly Document[] {
  checkSize(text);
  const strict = compose(text, new Lexer());
  if (strict.every(hasNoErrors) || text.length > maxObjectTokens) return strict;
  // The strict result has the better message for a bracket or quote that was left open.
  const lenient = compose(text, createLenientLexer());
  return lenient.every(hasNoErrors) ? lenient : strict;
}

function hasNoErrors({ errors }: Document): boolean {
  return errors.length === 0;
}

function compose(text: string, lexer: Lexer): readonly Document[] {
  // `uniqueKeys` is off, because the parser's own check compares each key with all keys before it.
  const composer = new Composer({ prettyErrors: false, logLevel: 'silent', uniqueKeys: false });
  const { stackTraceLimit } = Error;
  // The composer creates an Error for every bad token, and their stack traces would take most of the time.
  Error.stackTraceLimit = 0;
  try {
    const documents = Array.from(composer.compose(parseWithNestingLimit(text, lexer)));
    for (const document of documents)
      document.errors = document.errors.filter(
        ({ message }) => !message.startsWith('Comments must be separated'),
      );
    return documents.filter(hasContent);
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/**
 * Creates a lexer that tolerates missing indentation inside brackets and quotes. The library has no option for this, so
 * the indentation that its lexer expects is overridden.
 */
function createLenientLexer(): Lexer {
  let expectedIndent = 0;
  return Object.defineProperty(new Lexer(), 'indentNext', {
    get(this: { readonly flowLevel: number; readonly buffer: string; readonly pos: number }) {
      return this.flowLevel > 0 || /["']/.test(this.buffer.charAt(this.pos)) ? 0 : expectedIndent;
    },
    set(indent: number) {
      expectedIndent = indent;
    },
  });
}

/** Counts tokens with the lexer alone, which is ten times faster than the parser and needs no memory. */
function checkSize(text: string): void {
  if (text.length <= maxObjectTokens) return;
  let total = 0;
  let object = { tokens: 0, offset: 0 };
  let offset = 0;
  const nesting = new NestingCheck();
  for (const lexeme of new Lexer().lex(text)) {
    if (isControlLexeme(lexeme)) continue;
    nesting.check(lexeme, offset);
    // Each object of a List has the key `metadata`, so the count for one object restarts there.
    if (lexeme === 'metadata' || lexeme === '"metadata"') object = { tokens: 0, offset };
    if (++object.tokens > maxObjectTokens) {
      const message = `the object has more than ${formatNumber(maxObjectTokens)} YAML tokens; divide its longest list among several objects`;
      throw new YamlFailure(object.offset, message);
    }
    if (++total > maxDocumentTokens) {
      const message = `the document has more than ${formatNumber(maxDocumentTokens)} YAML tokens; divide it with lines ---`;
      throw new YamlFailure(0, message);
    }
    offset += lexeme.length;
    if (offset - object.offset > maxObjectCharacters) {
      const message = `the object is larger than ${maxObjectCharacters / 2 ** 20} MiB; shorten its longest text`;
      throw new YamlFailure(object.offset, message);
    }
  }
}

/**
 * Checks the nesting one lexeme at a time, because the parser reads to the end of the text before it reports an error.
 * Nesting by indentation needs no early check: its text grows with the square of the depth, so the size limits bound
 * it.
 */
class NestingCheck {
  #flowDepth = 0;
  #indicatorsInARow = 0;

  check(lexeme: string, offset: number): void {
    if (lexeme === '[' || lexeme === '{') this.#flowDepth++;
    else if (lexeme === ']' || lexeme === '}') this.#flowDepth = Math.max(0, this.#flowDepth - 1);
    else if (lexeme === '-' || lexeme === '?' || lexeme === ':') this.#indicatorsInARow++;
    else if (lexeme.trim() !== '' || lexeme.includes('\n')) this.#indicatorsInARow = 0;
    if (this.#flowDepth + this.#indicatorsInARow > maxNesting) throw new YamlFailure(offset, nestingMessage);
  }
}

function* parseWithNestingLimit(text: string, lexer: Lexer) {
  const parser = new Parser();
  const nesting = new NestingCheck();
  let offset = 0;
  for (const lexeme of lexer.lex(text)) {
    nesting.check(lexeme, offset);
    yield* parser.next(lexeme);
    offset += isControlLexeme(lexeme) ? 0 : lexeme.length;
  }
  yield* parser.end();
}

/**
 * Whether a lexeme is a marker that the lexer inserts and that is not in the text: for the start of a document, an
 * error in a flow collection, or a scalar.
 */
function isControlLexeme(lexeme: string): boolean {
  return lexeme === '\u0002' || lexeme === '\u0018' || lexeme === '\u001f';
}

/** Returns false for a document that is empty, has only comments, or is the `null` that jq prints for nothing. */
function hasContent({ contents, errors }: Document): boolean {
  return errors.length > 0 || (contents !== null && !(isScalar(contents) && contents.value === null));
}

function readDocument(document: Document, text: string): YamlDocument {
  const [error] = document.errors;
  const problem = error && describeError(error, text);
  try {
    const { value, warnings, ambiguous } = convertDocument(document);
    const libraryWarnings = document.warnings
      .filter(({ code }) => code !== 'BAD_INDENT')
      .map((warning) => ({ ...describeError(warning, text), isInvalidYaml: true }));
    return { value, warnings: [...libraryWarnings, ...warnings], ambiguous, problem };
  } catch (failure) {
    return unreadableDocument(problem ?? describeFailure(failure));
  }
}

function unreadableDocument(problem: YamlError): YamlDocument {
  return { value: undefined, warnings: [], ambiguous: [], problem };
}

/**
 * Common causes of syntax errors, each with the pattern that it leaves in a line. The parser describes them only in
 * terms of its grammar.
 */
const syntaxErrorCauses = [
  {
    sign: /\u00a0/,
    message: 'this line has a no-break space, as text copied from a web page does; type a plain one',
  },
  { sign: /(^\s*|[:-] )\{\{/, message: 'this line is a template; render it first' },
  { sign: /^([<=>|])\1{6}( |$)/, message: 'this line marks a merge conflict; resolve it' },
  {
    sign: /\p{Cc}\[[\d;]*m/u,
    message: 'this line has the color codes of a terminal; write it without colors',
  },
  { sign: /[^\s-]---$/, message: '--- must begin a line; end each file with a newline before joining them' },
];

function describeError(error: YAMLError, text: string): YamlError {
  const offset = error.pos[0];
  const line = text.slice(text.lastIndexOf('\n', offset) + 1, offset + 200).split('\n', 1)[0] ?? '';
  const cause = syntaxErrorCauses.find(({ sign }) => line.search(sign) >= 0);
  if (cause !== undefined) return { offset, message: cause.message };
  const word = text.slice(offset, offset + 64).split(/\s/, 1)[0] ?? '';
  const messages: Partial<Record<typeof error.code, string>> = {
    TAB_AS_INDENT: 'a tab is used as indentation; YAML allows only spaces there',
    RESOURCE_EXHAUSTION: nestingMessage,
    TAG_RESOLVE_FAILED: `the tag ${word} means nothing here; remove it`,
  };
  return {
    offset,
    message: messages[error.code] ?? `not valid YAML: ${lowerFirst(error.message.slice(0, 200))}`,
  };
}

function describeFailure(error: unknown): YamlError {
  if (error instanceof YamlFailure) return { offset: error.offset, message: error.message };
  // A stack overflow, caused by nesting through indentation.
  if (error instanceof RangeError) return { offset: 0, message: nestingMessage };
  const message = error instanceof Error ? error.message : String(error);
  return { offset: 0, message: `not valid YAML: ${lowerFirst(message)}` };
}

function lowerFirst(sentence: string): string {
  return sentence.slice(0, 1).toLowerCase() + sentence.slice(1);
}

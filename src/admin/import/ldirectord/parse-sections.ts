import type { SourceFile } from '../importer.ts';
import { notImportedNote, quote, infoNote, sourceError, type Note, type SourceLocation } from '../notes.ts';
import { rejectLongLine } from '../table/source-words.ts';

export interface Directive {
  readonly at: SourceLocation;
  readonly keyword: string;
  /**
   * The text after `=`, without a trailing comment. Quotes around the whole value are removed, for every keyword.
   * Quotes inside it, such as those of the request in a `real` line, stay.
   */
  readonly value: string;
}

/** The last directive of each keyword. */
export type Settings = ReadonlyMap<string, Directive>;

export interface VirtualSection {
  /** The `virtual=` line. */
  readonly head: Directive;
  readonly settings: Settings;
  /** The `real=` lines. */
  readonly reals: readonly Directive[];
  readonly notes: readonly Note[];
}

export interface Sections {
  readonly globals: Settings;
  readonly virtuals: readonly VirtualSection[];
  readonly notes: readonly Note[];
}

/** The keywords that are read both at the top and in a virtual section. */
const sharedKeywords = new Set(
  'checktimeout negotiatetimeout connecttimeout timeout checkinterval checkcount failurecount fallback fallback6 quiescent fork fallbackcommand'.split(
    ' ',
  ),
);
const virtualKeywords = new Set(
  (
    'real real6 checktype checkport checkcommand service request receive httpmethod virtualhost login scheduler ' +
    'schedflags persistent netmask protocol ops servicename'
  ).split(' '),
);

const alertsReason = 'directors have metrics and alerts for Prometheus';
const noLoginReason = 'health checks do not log in';
/** For each keyword that is not imported, the nearest replacement. */
const replacementsByKeyword: Readonly<Record<string, string>> = {
  execute: 'Import that configuration too.',
  maintenancedir: 'Set "state: Drained" in the RealServer instead.',
};
/**
 * Why each of these keywords is not needed. The message to the user never shows its value, which may be a password.
 * Where a check gets weaker without a login, `readCheck` reports that separately.
 */
const needlessKeywords: Readonly<Record<string, string>> = {
  emailalert: alertsReason,
  emailalertfrom: alertsReason,
  emailalertfreq: alertsReason,
  emailalertstatus: alertsReason,
  smtp: alertsReason,
  callback: 'it runs only when the file changes; copy the manifests to each director instead',
  monitorfile: 'a director logs each change of health',
  passwd: noLoginReason,
  database: noLoginReason,
  secret: noLoginReason,
  autoreload: 'a director follows edits of its manifests',
  logfile: 'a director logs to standard error',
  supervised: 'a director stays in the foreground',
  cleanstop: 'a director keeps the table when it stops, unless it has --on-stop withdraw',
  readdquiescent: 'a director repairs its table',
  comment: 'it is used only in mails',
  load: 'ldirectord ignores it too',
};

/** Divides ldirectord.cf as ldirectord does, and rejects the lines that it rejects. @throws LvsError LVS_IMPORT_INVALID */
export function parseSections({ name, text }: SourceFile): Sections {
  const top = { settings: new Map<string, Directive>(), reals: [] as Directive[], notes: [] as Note[] };
  const virtuals: VirtualSection[] = [];
  let section = top;
  for (const [index, line] of text.split('\n').entries()) {
    if (line.trimStart().startsWith('#')) continue;
    const at = { file: name, line: index + 1 };
    const isIndented = /^(?: {4}| {0,3}\t)/.test(line);
    if (!isIndented) section = top;
    if (line.trim() === '') continue;
    const directive = parseDirective(line, at);
    const { keyword } = directive;
    if (!isIndented && /^virtual6?$/.test(keyword)) {
      section = { settings: new Map(), reals: [], notes: [] };
      virtuals.push({ head: directive, ...section });
    } else if (section === top && virtualKeywords.has(keyword)) {
      const rule =
        'must follow its "virtual" line without an empty line between, indented by a tab or 4 spaces';
      throw sourceError(at, `${keyword} ${rule}`);
    } else if (/^real6?$/.test(keyword)) section.reals.push(directive);
    else if (sharedKeywords.has(keyword) || virtualKeywords.has(keyword))
      section.settings.set(keyword, directive);
    else section.notes.push(noteUnused(directive));
  }
  return { globals: top.settings, virtuals, notes: top.notes };
}

function parseDirective(line: string, at: SourceLocation): Directive {
  rejectLongLine(line, at);
  const text = line.trim();
  const [, keyword, rest = ''] = /^(\w+)\s*(?:=|$)(.*)/.exec(text) ?? [];
  if (keyword === undefined) throw sourceError(at, 'expected a line of the form keyword=value');
  // In a section, ldirectord cuts a line at "#" even between quotes, and then rejects it. Copying that would gain
  // nothing, so a quoted "#" is kept.
  const value = (/^(?:"[^"]*"|[^#])*/.exec(rest)?.[0] ?? '').trim();
  return { at, keyword, value: /^"(.*)"$/.exec(value)?.[1] ?? value };
}

function noteUnused({ at, keyword }: Directive): Note {
  if (Object.hasOwn(replacementsByKeyword, keyword))
    return notImportedNote(at, `${keyword}. ${replacementsByKeyword[keyword]}`);
  if (Object.hasOwn(needlessKeywords, keyword))
    return infoNote(at, `${keyword} is not needed: ${needlessKeywords[keyword]}.`);
  const why = /^virtual6?$/.test(keyword) ? 'must not be indented' : 'is not a keyword of ldirectord';
  throw sourceError(at, `${quote(keyword)} ${why}`);
}

/** @throws LvsError LVS_IMPORT_INVALID */
export function readChoice<const Word extends string>(
  directive: Directive | undefined,
  words: readonly Word[],
): Word | undefined {
  if (directive === undefined) return undefined;
  const { at, keyword, value } = directive;
  const word = words.find((choice) => choice.toLowerCase() === value.toLowerCase());
  if (word === undefined)
    throw sourceError(at, `${keyword} must be one of ${words.join(', ')}, not ${quote(value)}`);
  return word;
}

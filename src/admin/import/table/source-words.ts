/** Parses the values that ipvsadm, ldirectord and iptables-save write in the same way. */
import { schedulerTraits, type Persistence, type SchedulerFlag, type SchedulerName } from '#api';
import { ipFamily, ipToBigInt, tryParseIpAddress, type IpAddress, type IpFamily } from '#base';
import type { SourceFiles, DeepPartial } from '../importer.ts';
import { notImportedNote, quote, infoNote, sourceError, type Note, type SourceLocation } from '../notes.ts';
import { portNames } from './names.ts';

/** @throws LvsError LVS_IMPORT_INVALID */
export function readNumber(
  word: string,
  label: string,
  at: SourceLocation,
  min = 0,
  max = 2 ** 32 - 1,
): number {
  const value = /^\d+$/.test(word) ? Number(word) : Number.NaN;
  if (value >= min && value <= max) return value;
  throw sourceError(at, `${label} must be a whole number from ${min} to ${max}, not ${quote(word)}`);
}

/** This limit is far above any real line, and far below what overflows the stack of a regular expression. */
const maxLineLength = 65_536;

/** @throws LvsError LVS_IMPORT_INVALID */
export function rejectLongLine(line: string, at: SourceLocation): void {
  if (line.length > maxLineLength)
    throw sourceError(at, `the line is longer than ${maxLineLength} characters`);
}

/** Splits a line as a shell does, up to a comment. @throws LvsError LVS_IMPORT_INVALID */
export function splitWords(line: string, at: SourceLocation): readonly string[] {
  rejectLongLine(line, at);
  const words: string[] = [];
  let end = -1;
  for (const { 0: part, index } of line.matchAll(/"(?:[^"\\]|\\.)*"|'[^']*'|[^\s"']+|["']/g)) {
    if (part === '"' || part === "'") throw sourceError(at, 'a quote is not closed');
    if (part.startsWith('#') && index !== end) break;
    words.push(`${index === end ? words.pop() : ''}${/^["']/.test(part) ? part.slice(1, -1) : part}`);
    end = index + part.length;
  }
  return words;
}

/** Splits `host`, `host:port` or `[IPv6]:port`. */
export function splitEndpoint(word: string): { readonly host: string; readonly port: string | undefined } {
  const [, bracketed, plain, port] = /^(?:\[([^\]]*)\]|([^:]*))(?::([^:]+))?$/.exec(word) ?? [];
  return { host: bracketed ?? plain ?? word, port };
}

/** Percent-encodes what a request line cannot hold. */
export function encodePath(path: string): string {
  return path.toWellFormed().replaceAll(/[^\x21-\x7e]+/g, encodeURIComponent);
}

/** Reads a netmask of persistence: dotted for IPv4, a prefix length for IPv6. @throws LvsError LVS_IMPORT_INVALID */
export function readNetmask(word: string, family: IpFamily, at: SourceLocation): DeepPartial<Persistence> {
  if (family === 'IPv6') return { ipv6PrefixLength: readNumber(word, 'an IPv6 netmask', at, 1, 128) };
  const mask = word.includes(':') ? undefined : tryParseIpAddress(word);
  const [, prefixBits] = (mask && /^(1+)0*$/.exec(ipToBigInt(mask).toString(2).padStart(32, '0'))) ?? [];
  if (prefixBits === undefined)
    throw sourceError(at, `${quote(word)} is not a netmask such as 255.255.255.0`);
  return { ipv4PrefixLength: prefixBits.length };
}

/**
 * Reads the name of a scheduler. One that is not part of Linux becomes wlc, and `notes` gets a message for the user
 * that the setting was dropped.
 */
export function readScheduler(word: string, at: SourceLocation, notes: Note[]): SchedulerName {
  if (schedulerTraits(word) !== undefined) return word as SchedulerName;
  notes.push(notImportedNote(at, `The scheduler ${quote(word)} is unknown, so the service uses wlc.`));
  return 'wlc';
}

/**
 * Reads the scheduler flags. The kernel only numbers its flags, so ipvsadm accepts `flag-1`, `sh-fallback` and
 * `mh-fallback` as the same flag, and likewise `flag-2`, `sh-port` and `mh-port`.
 */
export function readSchedulerFlags(
  text: string,
  scheduler: SchedulerName,
  at: SourceLocation,
  notes: Note[],
): readonly SchedulerFlag[] {
  const flags = text.split(',').flatMap((word): SchedulerFlag[] => {
    if (!/^(?:flag-[123]|[sm]h-(?:fallback|port))$/.test(word))
      throw sourceError(at, `${quote(word)} is not a scheduler flag such as sh-port or mh-fallback`);
    if ((scheduler === 'sh' || scheduler === 'mh') && word !== 'flag-3')
      return [`${scheduler}-${/-(?:1|fallback)$/.test(word) ? 'fallback' : 'port'}`];
    notes.push(notImportedNote(at, `The flag ${word}, which has no effect with ${scheduler}.`));
    return [];
  });
  return [...new Set(flags)];
}

/** Looks names up in the files of this host. DNS is not asked, so that an import sends no packet. */
export class NameResolver {
  readonly #files: SourceFiles;
  readonly #tables = new Map<string, ReadonlyMap<string, readonly string[]>>();

  constructor(files: SourceFiles) {
    this.#files = files;
  }

  /** @throws LvsError LVS_IMPORT_INVALID */
  port(word: string, at: SourceLocation): number {
    if (/^\d+$/.test(word)) return readNumber(word, 'a port', at, 0, 65535);
    const [known] = this.#lookUp('/etc/services', 1, word);
    const port = known ?? Object.entries(portNames).find(([, name]) => name === word)?.[0];
    if (port === undefined)
      throw sourceError(at, `the port ${quote(word)} is not in /etc/services; write its number`);
    return readNumber(port.replace(/\/.*/, ''), 'a port', at, 0, 65535);
  }

  /**
   * Parses an address, or looks a name up in /etc/hosts.
   * @returns undefined, with a note for the user, for a name that is not in that file
   * @throws LvsError LVS_IMPORT_INVALID
   */
  address(word: string, family: IpFamily, at: SourceLocation, notes: Note[]): IpAddress | undefined {
    const literalIp = tryParseIpAddress(word);
    if (literalIp !== undefined) return literalIp;
    if (!/^[\w.-]+$/.test(word) || /^[\d.]+$/.test(word))
      throw sourceError(at, `${quote(word)} is neither an IP address nor a host name`);
    const ip = this.#lookUp('/etc/hosts', 0, word)
      .flatMap((text) => tryParseIpAddress(text) ?? [])
      .find((candidate) => ipFamily(candidate) === family);
    notes.push(
      ip === undefined
        ? notImportedNote(
            at,
            `The entry for ${quote(word)}, a name that is not in /etc/hosts. Write its IP address.`,
          )
        : infoNote(at, `${quote(word)} is ${ip} in /etc/hosts.`),
    );
    return ip;
  }

  /** @param column where the value stands; all other words of a line are its names */
  #lookUp(path: string, column: number, name: string): readonly string[] {
    let table = this.#tables.get(path);
    if (table === undefined) {
      const file = this.#files.read(path);
      const values = new Map<string, string[]>();
      for (const line of file.ok ? file.text.split('\n') : []) {
        const names = line.replace(/#.*/, '').trim().split(/\s+/);
        const value = names.splice(column, 1);
        for (const alias of names) values.set(alias, [...(values.get(alias) ?? []), ...value]);
      }
      table = values;
      this.#tables.set(path, table);
    }
    return table.get(name) ?? [];
  }
}

import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { memoize } from '#base';
import {
  isSameRealServerConfig,
  type IpvsOperation,
  type ObservedVirtualService,
  type RealServerConfig,
  type RealServerKey,
  type VirtualServiceKey,
} from '#ipvs/pure';
import type { SysctlProfile } from '#host-network/pure';
import { checkSchema, decodeDocument, errnoOf, type Schema } from '#runtime';
import {
  savedServiceSchema,
  tableFormat,
  tableHeadSchema,
  type SavedService,
  type SavedHostState,
  type TableHead,
} from './table-format.ts';

export const savedTableFile = 'table.json';

/** Everything that a director had in the kernel after its last reconcile. */
export interface SavedTable extends SavedHostState {
  readonly services: readonly ObservedVirtualService[];
  /** Empty if the director may not write sysctls. */
  readonly sysctls: SysctlProfile;
}

/** A saved table in the form in which the next director restores it. */
export interface TableToRestore extends SavedHostState {
  /** The operations for a few services at a time, so that thousands of real servers are never in memory together. */
  readonly operationChunks: Iterable<readonly IpvsOperation[]>;
  readonly sysctls: SysctlProfile;
}

/** The number of services that are formatted or parsed in one chunk. */
const servicesPerChunk = 50;

/**
 * Formats the table as JSON lines: its owner (the hostname and `origin`), the host's state besides IPVS, one line per
 * service, and a checksum of all that. It yields chunks, so that edits do not wait while thousands of real servers are
 * written.
 * @param origin identifies the director's source and configuration. A director with another origin ignores the table.
 */
export function* formatSavedTable(
  { services, sysctls, ...hostState }: SavedTable,
  origin: string,
): Generator<string> {
  // `surroundings` is the file format's name for the host's state besides IPVS.
  const head: TableHead = { surroundings: hostState, sysctls: [...sysctls] };
  let checksum = 0;
  const addToChecksum = (part: string): string => {
    checksum = crc32(part, checksum);
    return part;
  };
  yield addToChecksum(`${formatOwner(origin)}\n${JSON.stringify(head)}\n`);
  for (let first = 0; first < services.length; first += servicesPerChunk)
    yield addToChecksum(
      services
        .slice(first, first + servicesPerChunk)
        .map(formatService)
        .join(''),
    );
  yield String(checksum);
}

/** Caches the text of each service. A changed service is a new object, so each version is formatted once. */
const formatService = memoize((service: ObservedVirtualService): string => {
  const realServers: [RealServerConfig, RealServerKey[]][] = [];
  for (const { key, config } of service.realServers.values()) {
    const last = realServers.at(-1);
    if (last !== undefined && isSameRealServerConfig(last[0], config)) last[1].push(key);
    else realServers.push([config, [key]]);
  }
  return `${JSON.stringify([service.key, service.config, realServers] satisfies SavedService)}\n`;
});

export interface TableOnDisk {
  readonly kind: 'Table';
  /** One of the table's services, used to test whether the kernel still has the table. */
  readonly service: VirtualServiceKey;
  /**
   * Parses the rest of the file. This is deferred, because most processes start with a kernel that has the table.
   * @throws DamagedTable, also while the chunks of operations are iterated
   */
  parse(): TableToRestore;
}

export type TableReading =
  | TableOnDisk
  /** There is no file, or it has no service. */
  | { readonly kind: 'None' }
  /** It belongs to another host or configuration. */
  | { readonly kind: 'Foreign' }
  /** `reason` completes a sentence that begins with the file's name, such as "is damaged". */
  | { readonly kind: 'Unreadable'; readonly reason: string };

/** A line does not match its schema. The message completes a sentence that begins with the file's name. */
export class DamagedTable extends Error {}

export function readSavedTable(stateDirectory: string, origin: string): TableReading {
  let bytes: Buffer;
  try {
    bytes = readFileSync(join(stateDirectory, savedTableFile));
  } catch (error) {
    const errno = errnoOf(error);
    if (errno === 'ENOENT' || errno === 'ENOTDIR') return { kind: 'None' };
    return { kind: 'Unreadable', reason: `cannot be read (${errno})` };
  }
  const [ownerLine = '', head = '', ...lines] = bytes.toString('utf8').split('\n');
  // The version comes first, because a newer format may have another checksum.
  const owner = decodeDocument(tableFormat, ownerLine);
  if (!owner.ok) return { kind: 'Unreadable', reason: owner.reason };
  if (lines.pop() !== String(crc32(bytes.subarray(0, bytes.lastIndexOf('\n') + 1))))
    return { kind: 'Unreadable', reason: 'is damaged: it does not match its checksum' };
  if (owner.value.host !== hostname() || withoutReleaseNumber(owner.value.origin) !== origin)
    return { kind: 'Foreign' };
  const [first] = lines;
  if (first === undefined) return { kind: 'None' };
  const parse = (): TableToRestore => {
    const { surroundings: hostState, sysctls } = parseLine(tableHeadSchema, head);
    return { ...hostState, sysctls: new Map(sysctls), operationChunks: parseChunks(lines) };
  };
  try {
    return { kind: 'Table', service: parseLine(savedServiceSchema, first)[0], parse };
  } catch (error) {
    if (!(error instanceof DamagedTable)) throw error;
    return { kind: 'Unreadable', reason: error.message };
  }
}

/**
 * Release 0.1.0 wrote its release number into the origin. That number is ignored, because the format version alone
 * decides whether a table can be used.
 */
function withoutReleaseNumber(origin: string): string {
  return origin.replace('{"version":"0.1.0",', '{');
}

function* parseChunks(lines: readonly string[]): Generator<readonly IpvsOperation[]> {
  for (let first = 0; first < lines.length; first += servicesPerChunk) {
    const operations: IpvsOperation[] = [];
    for (const line of lines.slice(first, first + servicesPerChunk))
      addOperations(parseLine(savedServiceSchema, line), operations);
    yield operations;
  }
}

function parseLine<Value>(schema: Schema<Value>, line: string): Value {
  try {
    return checkSchema(schema, JSON.parse(line));
  } catch (cause) {
    throw new DamagedTable(`is damaged: ${cause instanceof Error ? cause.message : String(cause)}`, {
      cause,
    });
  }
}

function formatOwner(origin: string): string {
  return JSON.stringify({ schemaVersion: tableFormat.version, host: hostname(), origin });
}

function addOperations([service, config, realServers]: SavedService, operations: IpvsOperation[]): void {
  operations.push({ type: 'addVirtualService', service, config });
  for (const [serverConfig, keys] of realServers)
    keys.forEach((realServer) =>
      operations.push({ type: 'addRealServer', service, realServer, config: serverConfig }),
    );
}

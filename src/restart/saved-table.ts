import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { isSameRealServerConfig } from '../ipvs/pure.ts';
import type {
  IpvsOperation,
  ObservedVirtualService,
  RealServerConfig,
  RealServerKey,
  VirtualServiceConfig,
  VirtualServiceKey,
} from '../ipvs/pure.ts';
import type { PacketRules, SysctlProfile, VipBinding } from '../link/pure.ts';

export const savedTableFile = 'table.json';
/** Raised when a field changes its meaning. */
const schemaVersion = 2;

/** What a director had in the kernel besides its virtual services, and how it wrote that. */
interface Surroundings {
  /** Addresses that it had bound by itself. */
  readonly vips: readonly VipBinding[];
  /** Undefined: it writes none. */
  readonly packetRules?: PacketRules | undefined;
  readonly netfilterBackend: 'auto' | 'legacy' | 'nft';
  readonly sysctlRoot: string;
  /** Whether it asked the network before it bound an address. */
  readonly asksNetwork: boolean;
}

/** All that a director had in the kernel after its last pass. */
export interface SavedTable extends Surroundings {
  readonly services: readonly ObservedVirtualService[];
  /** Empty: it may not write them. */
  readonly sysctls: SysctlProfile;
}

/** The same as the next director makes it again. */
export interface TableToRestore extends Surroundings {
  /** A few services at a time, so that thousands of real servers are never in memory together. */
  readonly parts: Iterable<readonly IpvsOperation[]>;
  readonly sysctls: SysctlProfile;
}

interface Head {
  readonly surroundings: Surroundings;
  readonly sysctls: readonly (readonly [path: string, value: string])[];
}

type SavedService = readonly [
  service: VirtualServiceKey,
  config: VirtualServiceConfig,
  realServers: readonly EqualServers[],
];

/** Neighbours in the list of a service that have the same configuration. Their order matters to `sh` and `mh`. */
type EqualServers = readonly [config: RealServerConfig, realServers: RealServerKey[]];

/** A service is a new object after each change, so that each is formatted once. */
const texts = new WeakMap<ObservedVirtualService, string>();
/** So many services are formatted or parsed at once. */
const servicesOfPart = 50;

/**
 * Lines of JSON: whose table it is, what surrounds it, a line for each service, and a checksum of all that. In parts, so
 * that edits need not wait while thousands of real servers are written.
 * @param origin what the director was told to serve, and its configuration. One that was told something else does not use
 *   the table.
 */
export function* formatSavedTable(
  { services, sysctls, ...surroundings }: SavedTable,
  origin: string,
): Generator<string> {
  const head: Head = { surroundings, sysctls: [...sysctls] };
  let checksum = 0;
  const sum = (part: string): string => {
    checksum = crc32(part, checksum);
    return part;
  };
  yield sum(`${formatOwner(origin)}\n${JSON.stringify(head)}\n`);
  for (let first = 0; first < services.length; first += servicesOfPart)
    yield sum(
      services
        .slice(first, first + servicesOfPart)
        .map(formatService)
        .join(''),
    );
  yield String(checksum);
}

function formatService(service: ObservedVirtualService): string {
  const known = texts.get(service);
  if (known !== undefined) return known;
  const realServers: EqualServers[] = [];
  for (const { key, config } of service.realServers.values()) {
    const last = realServers.at(-1);
    if (last !== undefined && isSameRealServerConfig(last[0], config)) last[1].push(key);
    else realServers.push([config, [key]]);
  }
  const text = `${JSON.stringify([service.key, service.config, realServers] satisfies SavedService)}\n`;
  texts.set(service, text);
  return text;
}

export interface TableOnDisk {
  /** One of its services. */
  readonly service: VirtualServiceKey;
  /** Most processes start with a kernel that has the table, and do not need this. */
  parse(): TableToRestore;
}

/** @returns why the saved table is of no use; undefined: there is none, or it has no service */
export function readSavedTable(stateDirectory: string, origin: string): TableOnDisk | string | undefined {
  let bytes: Buffer;
  try {
    bytes = readFileSync(join(stateDirectory, savedTableFile));
  } catch {
    return undefined;
  }
  const end = bytes.lastIndexOf('\n') + 1;
  if (bytes.toString('utf8', end) !== String(crc32(bytes.subarray(0, end)))) return 'it is damaged';
  const [owner, head = '', ...lines] = bytes.toString('utf8', 0, end - 1).split('\n');
  if (owner !== formatOwner(origin)) return 'it is of another host, version or configuration';
  const [first] = lines;
  if (first === undefined) return undefined;
  return {
    service: parseLine(first)[0],
    parse: () => {
      const { surroundings, sysctls } = JSON.parse(head) as Head;
      return { ...surroundings, sysctls: new Map(sysctls), parts: parseParts(lines) };
    },
  };
}

function* parseParts(lines: readonly string[]): Generator<readonly IpvsOperation[]> {
  for (let first = 0; first < lines.length; first += servicesOfPart) {
    const operations: IpvsOperation[] = [];
    for (const line of lines.slice(first, first + servicesOfPart)) addOperations(parseLine(line), operations);
    yield operations;
  }
}

/** The checksum proves that `formatSavedTable` wrote this text, so its shape is trusted. */
function parseLine(line: string): SavedService {
  return JSON.parse(line) as SavedService;
}

function formatOwner(origin: string): string {
  return JSON.stringify({ schemaVersion, host: hostname(), origin });
}

function addOperations([service, config, realServers]: SavedService, operations: IpvsOperation[]): void {
  operations.push({ type: 'addVirtualService', service, config });
  for (const [shared, keys] of realServers)
    keys.forEach((realServer) =>
      operations.push({ type: 'addRealServer', service, realServer, config: shared }),
    );
}

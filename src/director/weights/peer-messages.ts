/**
 * What standalone directors tell each other about weights. A datagram has two letters for its kind, and then JSON. Each
 * holds a part of the servers of one VirtualService, and is useful without the others.
 */
import { isRecord } from '../../base/index.ts';
import { parseCounters, type CountersDocument } from '../../load-sources/index.ts';
import { weightReasons, type WeightVerdict } from '../../weight/index.ts';
import type { CountersDocument as OwnCounters } from '../endpoint/counters-page.ts';

export interface WeightsMessage extends Pick<WeightVerdict, 'isFromLoad' | 'reason'> {
  /** `namespace/name` */
  readonly virtualService: string;
  /** Advised weights, with a mean near 100. A server with 0 has none. */
  readonly weights: readonly (readonly [address: string, weight: number])[];
}

const version = 1;
/** With IPv6 addresses and counters, this many fit a packet of 1500 bytes. */
const serversPerDatagram = 12;
/** The kernel's limit, in the unit of advice for `wrr`. */
const largestWeight = 655_350;

export function encodeWeights(message: WeightsMessage): readonly Buffer[] {
  return inParts(message.weights).map((weights) => encode('LW', { version, ...message, weights }));
}

/** @returns undefined for another version, or anything else that cannot be used */
export function decodeWeights(bytes: Buffer): WeightsMessage | undefined {
  const message = attempt((): unknown => JSON.parse(bytes.toString('utf8', 2)));
  if (!isRecord(message) || message['version'] !== version) return undefined;
  const { virtualService, isFromLoad, reason, weights } = message;
  if (typeof virtualService !== 'string' || !Array.isArray(weights) || !weights.every(isRow))
    return undefined;
  // A later release may have more reasons.
  const known = isReason(reason) ? reason : 'StartWeight';
  return { virtualService, isFromLoad: isFromLoad === true, reason: known, weights };
}

export function encodeCounters({ monotonicMs, bootId, services }: OwnCounters): readonly Buffer[] {
  return services.flatMap(({ virtualService, realServers: all }) =>
    // The ports of a server are summed by the receiver, so they must arrive together.
    inParts([...Map.groupBy(all, ([address]) => address).values()]).map((part) =>
      encode('LC', {
        version,
        monotonicMs,
        bootId,
        services: [{ virtualService, realServers: part.flat() }],
      }),
    ),
  );
}

export function decodeCounters(bytes: Buffer): CountersDocument | undefined {
  return attempt(() => parseCounters('a director', bytes.toString('utf8', 2)));
}

function encode(kind: 'LC' | 'LW', content: object): Buffer {
  return Buffer.from(kind + JSON.stringify(content));
}

function inParts<Row>(rows: readonly Row[]): readonly (readonly Row[])[] {
  return [...Map.groupBy(rows, (_row, index) => Math.floor(index / serversPerDatagram)).values()];
}

function isRow(row: unknown): row is [string, number] {
  const [address, weight] = Array.isArray(row) ? (row as unknown[]) : [];
  const isWeight = typeof weight === 'number' && Number.isInteger(weight);
  return typeof address === 'string' && isWeight && weight >= 0 && weight <= largestWeight;
}

function isReason(reason: unknown): reason is WeightVerdict['reason'] {
  return typeof reason === 'string' && Object.hasOwn(weightReasons, reason);
}

function attempt<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

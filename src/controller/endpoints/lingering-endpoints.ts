import type { Endpoint, RealServerResource, VirtualServiceSpec } from '#api';
import { formatTime, type Clock } from '#base';
import { isGenerated, maxEditMs, stateOfPod } from '#plan';
import type { EndpointWorld, Resolution } from './resolve-endpoints.ts';
import { storedEntry, type SliceEntry, type StoredSlice } from './slice-writes.ts';
import { effectivePorts } from './virtual-service-needs.ts';

export interface LingerInput {
  readonly realServer: RealServerResource;
  readonly resolution: Resolution;
  readonly world: Pick<EndpointWorld, 'virtualService' | 'podsWithAddress'>;
  readonly stored: readonly StoredSlice[];
}

/** The endpoints of one RealServer that stay in its slices for a moment, because their absence would mislead directors. */
export class LingeringEndpoints {
  readonly #clock: Clock;
  /** By address. Monotonic. */
  #untilMs: ReadonlyMap<string, number> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether `add` must be called again. */
  get isWaiting(): boolean {
    return this.#untilMs.size > 0;
  }

  add(found: readonly SliceEntry[], input: LingerInput): readonly SliceEntry[] {
    const nowMs = this.#clock.monotonicMs();
    const untilMs = new Map<string, number>();
    const kept = [...listUnjoined(found, input), ...listEnded(found, input)].filter(({ address }) => {
      const endMs = this.#untilMs.get(address) ?? nowMs + maxEditMs;
      untilMs.set(address, endMs);
      return nowMs < endMs;
    });
    this.#untilMs = untilMs;
    if (kept.length === 0) return found;
    const addresses = new Set(kept.map(({ address }) => address));
    return [...found.filter(({ address }) => !addresses.has(address)), ...kept];
  }
}

/** The ports of a Service and a VirtualService cannot change in one write. Until both have, the stored ones stay. */
function listUnjoined(
  found: readonly SliceEntry[],
  { realServer, resolution, world, stored }: LingerInput,
): readonly SliceEntry[] {
  const { spec } = realServer;
  if (spec.serviceRef === undefined || spec.ports.length > 0) return [];
  // A route's backend is edited in one write.
  if (isGenerated(realServer) && spec.serviceRef.port !== undefined) return [];
  const wanted = effectivePorts(world.virtualService, spec)?.length ?? 0;
  const joined = new Map(found.map((one) => [one.address, one]));
  const refused = new Set(
    resolution.refused.flatMap(({ address, reason }) => (reason === 'PortNotFound' ? address : [])),
  );
  const lacksPort = ['ServicePortNotFound', 'VirtualPortNotFound', 'VirtualPortNotChosen'].includes(
    resolution.absence?.reason ?? '',
  );
  return stored.flatMap(
    ({
      resource: {
        spec: { ports, endpoints },
      },
    }) =>
      endpoints.flatMap((endpoint) => {
        const now = joined.get(endpoint.address);
        if (now !== undefined)
          return now.ports.length < Math.min(ports.length, wanted) ? storedEntry(ports, now.entry) : [];
        return (lacksPort || refused.has(endpoint.address)) && !hasEnded(endpoint, world)
          ? storedEntry(ports, endpoint)
          : [];
      }),
  );
}

/** An absent endpoint may still work, and keeps its UDP flows while it drains. A past deadline says that its pod is gone. */
function listEnded(found: readonly SliceEntry[], { world, stored }: LingerInput): readonly SliceEntry[] {
  if (world.virtualService === undefined || !drainsFlows(world.virtualService.spec)) return [];
  const present = new Set(found.map(({ address }) => address));
  return stored.flatMap(
    ({
      resource: {
        spec: { ports, endpoints },
      },
    }) =>
      endpoints
        .filter((endpoint) => !present.has(endpoint.address) && hasEnded(endpoint, world))
        .map(({ lastResort: _ready, notReady: _unready, backup: _backup, ...endpoint }) =>
          storedEntry(ports, { ...endpoint, phase: 'Draining', deadline: formatTime(0) }),
        ),
  );
}

function hasEnded({ address, podUID }: Endpoint, world: LingerInput['world']): boolean {
  return (
    podUID !== undefined &&
    !world.podsWithAddress(address).some((pod) => pod.uid === podUID && stateOfPod(pod) !== undefined)
  );
}

function drainsFlows({ ports, drain, portGrouping }: VirtualServiceSpec): boolean {
  return (
    ports.some(({ protocol }) => protocol === 'UDP') && (drain.udpSeconds > 0 || portGrouping === 'Together')
  );
}

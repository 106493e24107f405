import type { Endpoint, RealServerResource, VirtualServiceSpec } from '#api';
import { formatTime, type Clock } from '#base';
import { isGatewayServer, maxEditMs, stateOfPod } from '#plan';
import type { EndpointLookup, Resolution } from './resolve-endpoints.ts';
import { storedEntry, type SliceEntry, type StoredSlice } from './slice-writes.ts';
import { effectivePorts } from './virtual-service-needs.ts';

export interface LingerInput {
  readonly realServer: RealServerResource;
  /** The endpoints that are found now, those that are rejected (`refused`), and why there are none (`whyEmpty`). */
  readonly resolution: Resolution;
  readonly lookup: Pick<EndpointLookup, 'virtualService' | 'podsWithAddress'>;
  readonly stored: readonly StoredSlice[];
}

/**
 * The endpoints of one RealServer that stay in its slices for a few seconds although they are no longer found, because
 * their absence would mislead directors.
 */
export class LingeringEndpoints {
  readonly #clock: Clock;
  /** Until when each lingering endpoint stays, by address, on the monotonic clock. */
  #untilMs: ReadonlyMap<string, number> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether `addLingering` must be called again later, because it still tracks the deadline of an endpoint. */
  get isWaiting(): boolean {
    return this.#untilMs.size > 0;
  }

  /**
   * Returns the found endpoints, plus the stored ones that linger. Each lingers for at most `maxEditMs`, the time
   * within which an edit of several objects should be complete.
   */
  addLingering(found: readonly SliceEntry[], input: LingerInput): readonly SliceEntry[] {
    const nowMs = this.#clock.monotonicMs();
    const untilMs = new Map<string, number>();
    const kept = [...listWithUnmatchedPorts(found, input), ...listWithEndedPod(found, input)].filter(
      ({ address }) => {
        const endMs = this.#untilMs.get(address) ?? nowMs + maxEditMs;
        untilMs.set(address, endMs);
        return nowMs < endMs;
      },
    );
    this.#untilMs = untilMs;
    if (kept.length === 0) return found;
    const addresses = new Set(kept.map(({ address }) => address));
    return [...found.filter(({ address }) => !addresses.has(address)), ...kept];
  }
}

/**
 * Returns the stored endpoints that have lost ports because of a half-finished edit. The ports of a Service and a
 * VirtualService cannot change in one write, so the stored ports stay until both have changed.
 */
function listWithUnmatchedPorts(
  found: readonly SliceEntry[],
  { realServer, resolution, lookup, stored }: LingerInput,
): readonly SliceEntry[] {
  const { spec } = realServer;
  if (spec.serviceRef === undefined || spec.ports.length > 0) return [];
  // The RealServer of a Gateway's route names its Service port itself, so it is edited in one write and nothing needs
  // to linger.
  if (isGatewayServer(realServer) && spec.serviceRef.port !== undefined) return [];
  const wantedPortCount = effectivePorts(lookup.virtualService, spec)?.length ?? 0;
  const foundByAddress = new Map(found.map((entry) => [entry.address, entry]));
  const withoutPort = new Set(
    resolution.refused.flatMap(({ address, reason }) => (reason === 'PortNotFound' ? address : [])),
  );
  const lacksPort = ['ServicePortNotFound', 'VirtualPortNotFound', 'VirtualPortNotChosen'].includes(
    resolution.whyEmpty?.reason ?? '',
  );
  return stored.flatMap(
    ({
      resource: {
        spec: { ports, endpoints },
      },
    }) =>
      endpoints.flatMap((endpoint) => {
        const current = foundByAddress.get(endpoint.address);
        if (current !== undefined)
          return current.ports.length < Math.min(ports.length, wantedPortCount)
            ? storedEntry(ports, current.entry)
            : [];
        return (lacksPort || withoutPort.has(endpoint.address)) && !hasEnded(endpoint, lookup)
          ? storedEntry(ports, endpoint)
          : [];
      }),
  );
}

/**
 * Returns the stored endpoints whose pod is gone, with a drain deadline in the past. If they were simply removed,
 * directors would assume that they may still work, and would leave their UDP flows with them for the drain.
 */
function listWithEndedPod(
  found: readonly SliceEntry[],
  { lookup, stored }: LingerInput,
): readonly SliceEntry[] {
  if (lookup.virtualService === undefined || !drainsUdpFlows(lookup.virtualService.spec)) return [];
  const present = new Set(found.map(({ address }) => address));
  return stored.flatMap(
    ({
      resource: {
        spec: { ports, endpoints },
      },
    }) =>
      endpoints
        .filter((endpoint) => !present.has(endpoint.address) && hasEnded(endpoint, lookup))
        .map(({ lastResort: _ready, notReady: _unready, backup: _backup, ...endpoint }) =>
          storedEntry(ports, { ...endpoint, phase: 'Draining', deadline: formatTime(0) }),
        ),
  );
}

/** Whether the pod of an endpoint is gone, or will take no traffic any more. */
function hasEnded({ address, podUID }: Endpoint, lookup: LingerInput['lookup']): boolean {
  return (
    podUID !== undefined &&
    !lookup.podsWithAddress(address).some((pod) => pod.uid === podUID && stateOfPod(pod) !== undefined)
  );
}

function drainsUdpFlows({ ports, drain, portGrouping }: VirtualServiceSpec): boolean {
  return (
    ports.some(({ protocol }) => protocol === 'UDP') && (drain.udpSeconds > 0 || portGrouping === 'Together')
  );
}

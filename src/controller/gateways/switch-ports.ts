import {
  formatObjectRef,
  maxDirectorListLength,
  objectRefOf,
  readVirtualServiceStatus,
  type VirtualServiceResource,
  listNodePoolAddresses,
} from '#api';
import { objectKey, type Clock, type ObjectKey, type Problem, type Reason, type IpAddress } from '#base';
import type { GatewayListener, GatewayRecord } from '#cluster';
import { needsSwitch, type AttachedListener } from '#gateway';
import {
  describeDirectors,
  hasProgrammed,
  liveDirectors,
  statusOfDirector,
  type LiveDirector,
} from '../directors/live-directors.ts';
import { deliversToNodes } from './gateway-objects.ts';
import { gatewayVirtualServiceKey, switchServerNameOf } from './object-names.ts';
import { poolWithoutStatus, type TrackedKinds } from '../stores/tracked-kinds.ts';

/** How long directors that lag or cannot reach the L7 switches may delay a listener that another director serves. */
const slowDirectorWaitMs = 15_000;
/**
 * The extra wait if packets are delivered to nodes. A node's health check passes before its L7 switch has opened a new
 * port, because that takes a reload of HAProxy, which happens at most every 3 s.
 */
const reloadMs = 4000;

/** What the health checks of the directors say about the L7 switches on one port of a Gateway. */
interface PortChecks {
  /** Directors on which an L7 switch passes for at least one VIP. */
  readonly passing: readonly string[];
  /** Directors on which none passes for any VIP. */
  readonly failing: readonly string[];
  /** Whether an L7 switch passes on every director for every VIP. */
  readonly passesEverywhere: boolean;
  readonly directorCount: number;
}

export interface ClosedPorts {
  /**
   * Why a port accepts no connections. The reason is `Pending` if it has never done so, and otherwise `NoResources`.
   */
  readonly closed: ReadonlyMap<number, Problem>;
  /** When to ask again although nothing changes. */
  readonly waitMs: number | undefined;
}

/**
 * Tracks whether the L7 switches accept connections on the ports of each Gateway, by the directors' health checks.
 * A port opens when they pass everywhere, and closes only when they fail everywhere, so new pods and new directors
 * change nothing. Clients' traffic plays no part.
 */
export class SwitchPorts {
  readonly #kinds: TrackedKinds;
  readonly #clock: Clock;
  /** The monotonic time at which a check first passed, by port. It is -Infinity once the port has opened. */
  readonly #gateways = new Map<ObjectKey, { uid: string; ports: ReadonlyMap<number, number> }>();

  constructor(kinds: TrackedKinds, clock: Clock) {
    this.#kinds = kinds;
    this.#clock = clock;
  }

  evaluate(
    gateway: GatewayRecord,
    listeners: readonly AttachedListener[],
    virtualService: VirtualServiceResource | undefined,
  ): ClosedPorts {
    const key = objectKey(gateway);
    const last = this.#gateways.get(key);
    // Without an earlier evaluation, as after a change of the leader, the stored status tells which ports had opened.
    const isNew = last?.uid !== gateway.uid;
    const firstPassMsByPort = isNew
      ? new Map(this.#portsInStatus(gateway, listeners, 'Programmed').map((port) => [port, -Infinity]))
      : last.ports;
    const wereClosed = isNew ? this.#portsInStatus(gateway, listeners, 'NoResources') : [];
    const nowMs = this.#clock.monotonicMs();
    const ports = new Map<number, number>();
    const closed = new Map<number, Problem>();
    const waits: number[] = [];
    const object = `VirtualService ${gatewayVirtualServiceKey(gateway)}`;
    for (const { listener, problem } of listeners) {
      if (problem !== undefined || !needsSwitch(listener)) continue;
      const { port } = listener;
      // An open port stays open until a director reports a failure. Only the index `trouble` is read, which lists the
      // directors that reject the object or have no server up for it, so that other reports do not wake the Gateway.
      if (
        firstPassMsByPort.get(port) === -Infinity &&
        this.#kinds.directors.store.byIndex('trouble', object).length === 0
      ) {
        ports.set(port, -Infinity);
        continue;
      }
      const realServerKey = objectKey({
        namespace: gateway.namespace,
        name: switchServerNameOf(gateway, listener),
      });
      const checks = readChecks(this.#kinds, { virtualService, realServerKey, port });
      const sinceMs = firstPassMsByPort.get(port) ?? (checks.passing.length > 0 ? nowMs : undefined);
      const delayMs = checks.passesEverywhere
        ? deliversToNodes(gateway)
          ? reloadMs
          : 0
        : slowDirectorWaitMs;
      const leftMs = checks.passing.length > 0 ? (sinceMs ?? nowMs) + delayMs - nowMs : Infinity;
      const isDown = checks.directorCount > 0 && checks.failing.length === checks.directorCount;
      if (sinceMs === -Infinity || leftMs <= 0 || (isDown && wereClosed.includes(port))) {
        ports.set(port, -Infinity);
        if (isDown) closed.set(port, { reason: 'NoResources', message: describeFailing(port, checks) });
        continue;
      }
      if (sinceMs !== undefined) ports.set(port, sinceMs);
      if (leftMs < Infinity) waits.push(leftMs);
      const message = `Waiting for the L7 switch to accept connections on port ${port}.`;
      closed.set(port, { reason: 'Pending', message });
    }
    this.#gateways.set(key, { uid: gateway.uid, ports });
    return { closed, waitMs: waits.length === 0 ? undefined : Math.min(...waits) };
  }

  forget(gateway: ObjectKey): void {
    this.#gateways.delete(gateway);
  }

  /** The ports of the listeners that have this reason in their stored condition Programmed. */
  #portsInStatus(
    gateway: GatewayRecord,
    listeners: readonly AttachedListener[],
    reason: Reason,
  ): readonly number[] {
    const hasReason = ({ name, origin }: GatewayListener): boolean => {
      // A listener from a ListenerSet has an `origin`. The ListenerSet in it lacks the statuses of its listeners, so it
      // is read from the store.
      const owner = origin ? this.#kinds.listenerSets.store.get(objectKey(origin.set)) : gateway;
      const stored = owner?.status.listeners.find((listener) => listener.name === (origin?.name ?? name));
      return (stored?.conditions ?? []).some(
        (condition) =>
          condition.type === 'Programmed' &&
          condition.reason === reason &&
          condition.observedGeneration === owner?.generation,
      );
    };
    return listeners.flatMap(({ listener }) => (hasReason(listener) ? [listener.port] : []));
  }
}

function describeFailing(port: number, { failing }: PortChecks): string {
  return `No pod of the L7 switch accepts connections for port ${port} from ${describeDirectors(failing)}.`;
}

interface PortQuery {
  readonly virtualService: VirtualServiceResource | undefined;
  /** The RealServer of the L7 switches. */
  readonly realServerKey: ObjectKey;
  readonly port: number;
}

/**
 * Directors report only the checks that fail, and a new server fails until its first probe. So a server passes on a
 * director that has programmed it and reports no failure.
 */
function readChecks(kinds: TrackedKinds, { virtualService, realServerKey, port }: PortQuery): PortChecks {
  const { realServerSlices, directors, nodes, addressPools } = kinds;
  const { addresses, ports, counts, observedGeneration } = readVirtualServiceStatus(virtualService ?? {});
  const nodeAddresses = listNodePoolAddresses(addressPools.store.part(poolWithoutStatus).values());
  // Only its own director serves the address of a node, and it does so during maintenance too.
  const serves = ({ name, isInMaintenance }: LiveDirector, ip: IpAddress): boolean =>
    nodeAddresses.includes(ip) ? nodes.store.get(name)?.addresses.includes(ip) === true : !isInMaintenance;
  // `isServing`: the node is still a director node. `programmedThrough` is set by the director's first report.
  const live = liveDirectors(directors.store.values(), nodes.store).filter(
    (director) =>
      director.isServing &&
      director.programmedThrough !== undefined &&
      addresses.some(({ ip }) => serves(director, ip)),
  );
  const inconclusiveChecks = {
    passing: [],
    failing: [],
    passesEverywhere: false,
    directorCount: live.length,
  };
  if (virtualService === undefined) return inconclusiveChecks;
  const slices = realServerSlices.store.byIndex('realServer', realServerKey);
  const serving = slices.flatMap(({ spec }) => spec.endpoints).filter(({ phase }) => phase === 'Serving');
  const vips = addresses.filter(({ ip }) =>
    serving.some(({ address }) => address.includes(':') === ip.includes(':')),
  );
  if (vips.length === 0) return inconclusiveChecks;
  const versions = slices.flatMap(
    ({ metadata }) => realServerSlices.store.entry(objectKey(metadata))?.resourceVersion ?? [],
  );
  const hasPort =
    observedGeneration === virtualService.metadata.generation &&
    ports.some((virtualPort) => virtualPort.port === port);
  const programmed = hasPort ? (counts?.programmed ?? 0) : 0;
  const object = formatObjectRef(objectRefOf(virtualService));
  const reports = live.map((director) => {
    const resource = directors.store.get(director.name);
    const withoutServers = (resource === undefined ? [] : statusOfDirector(resource).failingServices).filter(
      ({ up }) => up === 0,
    );
    const downVipCount = withoutServers.filter(
      (failing) => failing.object === object && failing.service.endsWith(`:${port}`),
    ).length;
    const isCurrent =
      programmed > 0 &&
      // A status lists a limited number of failing services, so a full list proves nothing about this one.
      withoutServers.length < maxDirectorListLength &&
      !director.refused.has(object) &&
      versions.every((version) => hasProgrammed(director, 'realServerSlices', version));
    return { name: director.name, down: downVipCount, isCurrent };
  });
  return {
    passing: reports.filter(({ isCurrent, down }) => isCurrent && down < vips.length).map(({ name }) => name),
    failing: reports.filter(({ down }) => down >= vips.length).map(({ name }) => name),
    passesEverywhere:
      programmed >= live.length && reports.every(({ isCurrent, down }) => isCurrent && down === 0),
    directorCount: live.length,
  };
}

/** Stands in for keepalived: it reads the configuration and the priorities that the product writes, and elects. */
import { KeepalivedProcess } from '../../src/redundancy/failover/keepalived/keepalived-process.ts';
import { clock } from './clock.ts';
import type { Machine } from './machine.ts';

/** A new instance listens this long before it becomes master. */
const listeningMs = 1000;
const daemons = new Map<string, Keepalived>();

interface Instance {
  readonly sinceMs: number;
  /** The placeholder comes first. */
  readonly addresses: readonly (readonly [ip: string, device: string])[];
}

export class Keepalived {
  readonly machine: Machine;
  configuration: string | undefined;
  heartbeat = { canServe: false, hasHealthyServers: false };
  readonly weights = new Map<number, number>();
  instances = new Map<number, Instance>();
  readonly mastered = new Set<number>();

  constructor(machine: Machine, stateDirectory: string) {
    this.machine = machine;
    daemons.set(`${stateDirectory}/failover/beat`, this);
  }

  load(configuration: string | undefined): void {
    if (configuration === this.configuration) return;
    this.configuration = configuration;
    const before = this.instances;
    const blocks = (configuration ?? '').split(/^vrrp_instance /m).slice(1);
    this.instances = new Map(
      blocks.map((block) => {
        const id = Number(/virtual_router_id (\d+)/.exec(block)[1]);
        const addresses = [...block.matchAll(/^ +(\S+)\/32 dev (\S+)/gm)].map(([, ip, device]) => [
          ip,
          device,
        ]);
        return [id, { sinceMs: before.get(id)?.sinceMs ?? clock.nowMs, addresses }];
      }),
    );
    for (const id of this.mastered) {
      for (const [ip, device] of before.get(id).addresses) this.machine.remove(ip, device);
      this.take(id, this.instances.has(id));
    }
  }

  /** The instance for the routed master has no weight, but a bonus. */
  priorityIn(id: number): number {
    const { canServe, hasHealthyServers } = this.heartbeat;
    return Math.max(1, (canServe ? 100 : 50) + (this.weights.get(id) ?? (hasHealthyServers ? 10 : 0)));
  }

  take(id: number, isMaster: boolean): void {
    if (isMaster) this.mastered.add(id);
    else if (!this.mastered.delete(id)) return;
    for (const [ip, device] of this.instances.get(id)?.addresses ?? [])
      this.machine[isMaster ? 'add' : 'remove'](ip, device);
  }
}

/** A backup preempts a master with a lower priority. Without a master, the higher address wins a tie. */
export function elect(running: readonly Keepalived[]): void {
  for (const id of new Set(running.flatMap(({ instances }) => [...instances.keys()]))) {
    const candidates = running.filter(
      ({ instances }) => clock.nowMs - instances.get(id)?.sinceMs >= listeningMs,
    );
    const rank = (one: Keepalived) =>
      100 * one.priorityIn(id) + (one.mastered.has(id) ? 10 : 0) + one.machine.number;
    const [winner] = candidates.toSorted((a, b) => rank(b) - rank(a));
    for (const one of candidates) one.take(id, one === winner);
  }
}

export function takeOverKeepalived(): void {
  const getters = {
    configuration: (daemon) => daemon.configuration,
    lastLogLine: () => '',
    isRunning: (daemon) => daemon.configuration !== undefined,
    isElecting: (daemon) => daemon.configuration !== undefined,
  };
  const methods = {
    ensure: (daemon, configuration) => daemon.load(configuration),
    stop: (daemon) => daemon.load(undefined),
    writeHeartbeat: (daemon, heartbeat) => void (daemon.heartbeat = heartbeat),
    writeWeight: (daemon, id, weight) => void daemon.weights.set(id, weight),
    killIfHung: () => undefined,
  };
  const known = new WeakMap();
  const daemonOf = (process) =>
    known.getOrInsertComputed(process, () => daemons.get(process.heartbeatFiles.alive));
  const { prototype } = KeepalivedProcess;
  for (const [name, read] of Object.entries(getters))
    Object.defineProperty(prototype, name, {
      get() {
        return read(daemonOf(this));
      },
    });
  for (const [name, call] of Object.entries(methods))
    prototype[name] = function (...values) {
      return call(daemonOf(this), ...values);
    };
}

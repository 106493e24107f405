import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { compareIpAddresses, ipToBigInt } from '../../base/index.ts';
import type { IpvsClient, SyncDaemon } from '../../ipvs/index.ts';
import type { VrrpInterface } from '../keepalived/keepalived-configuration.ts';

export type SyncDaemons = Pick<
  IpvsClient,
  'getTimeouts' | 'listSyncDaemons' | 'startSyncDaemon' | 'stopSyncDaemon'
>;

/** A director runs both sync daemons: it sends the connections of its own VIPs, and receives all others. */
const roles = ['master', 'backup'] as const;

/**
 * Manages the kernel's IPVS sync daemons, which keep running without a director process. keepalived could start them
 * only for a host that holds either all VIPs or none.
 */
export class ConnectionSync {
  readonly #daemons: SyncDaemons;
  /** A marker file that tells the next process that the daemons are ours. */
  readonly #file: string;

  constructor(daemons: SyncDaemons, stateDirectory: string) {
    this.#daemons = daemons;
    this.#file = join(stateDirectory, 'connection-sync');
  }

  /** Starts both daemons unless they already run with these settings. @throws LvsError LVS_KERNEL_REFUSED */
  ensure(vrrpInterface: VrrpInterface): void {
    const desired = { interface: vrrpInterface.device, syncId: syncId(vrrpInterface) };
    const found = this.#daemons.listSyncDaemons();
    const isWanted = (daemon: SyncDaemon): boolean =>
      daemon.interface === desired.interface && daemon.syncId === desired.syncId;
    for (const state of roles) {
      const daemon = found.find((one) => one.state === state);
      if (daemon !== undefined && isWanted(daemon)) continue;
      this.#sign();
      if (daemon !== undefined) this.#daemons.stopSyncDaemon(state);
      this.#daemons.startSyncDaemon({ state, ...desired });
    }
  }

  /** Stops the daemons, unless another program started them. It is idempotent. */
  end(): void {
    if (!existsSync(this.#file)) return;
    for (const state of roles) this.#daemons.stopSyncDaemon(state);
    rmSync(this.#file, { force: true });
  }

  #sign(): void {
    try {
      writeFileSync(this.#file, '');
    } catch {
      // On a full disk, synchronizing connections matters more than letting a later process stop the daemons.
    }
  }
}

/**
 * Derives a sync ID that all directors in a network share, and that differs from another cluster's on the same network.
 * Otherwise, the kernel would import that cluster's connections.
 */
export function syncId({ ip, others }: VrrpInterface): number {
  const [first = ip] = [ip, ...others].toSorted(compareIpAddresses);
  return Number(ipToBigInt(first) % 255n) + 1;
}

import { join } from 'node:path';
import type { DirectorConfiguration } from '#api';
import { isEqualJson, isSameMap, listEdits, type Logger } from '#base';
import {
  hasOwnerFlag,
  isSameRealServers,
  isSameVirtualServiceConfig,
  type IpvsTable,
  type ObservedVirtualService,
} from '#ipvs/pure';
import { isSamePacketRules, type PacketRules, type VipBinding } from '#host-network/pure';
import type { ObservedState } from '#plan';
import { formatSavedTable, savedTableFile, type SavedTable } from '#restart';
import { DebouncedFile } from './debounced-file.ts';

export interface TableStoreOptions {
  readonly stateDirectory: string;
  /**
   * Identifies the source of the objects and the configuration. A saved table is restored only for the same origin.
   * Without it, nothing is saved.
   */
  readonly origin?: string | undefined;
  readonly configuration: DirectorConfiguration;
  readonly logger: Logger;
}

type NetfilterBackend = SavedTable['netfilterBackend'];

/** Holds the whole table, because listing our services for each change would cost more than the change. */
type KernelState = Omit<SavedTable, 'services'> & { readonly table: IpvsTable };

/** Saves this director's kernel state, which the next process restores after a reboot (see `restart`). */
export class TableStore {
  readonly #options: TableStoreOptions;
  readonly #netfilterBackend: NetfilterBackend;
  readonly #file: DebouncedFile<KernelState>;

  constructor(options: TableStoreOptions, origin: string, netfilterBackend: NetfilterBackend) {
    const { stateDirectory, logger } = options;
    this.#options = options;
    this.#netfilterBackend = netfilterBackend;
    this.#file = new DebouncedFile({
      path: join(stateDirectory, savedTableFile),
      isSame: isSameTable,
      format: ({ table, ...rest }) =>
        formatSavedTable({ services: listOwnedServices(table), ...rest }, origin),
      // A stale table would restore services that have since been deleted and real servers that have since failed.
      isRemovedOnFailure: true,
      logger,
      failureMessage: 'the kernel table was not saved',
    });
  }

  /** Saves the state of the kernel soon, unless it is the last saved one. */
  saveSoon({ table, packetRules, sysctls }: ObservedState, vips: readonly VipBinding[]): void {
    const { configuration } = this.#options;
    this.#file.saveSoon({
      table,
      // keepalived decides which director holds shared VIPs.
      vips: configuration.failover === undefined ? vips : noVips,
      packetRules: configuration.netfilter === 'Off' ? undefined : packetRules,
      sysctls: configuration.sysctls === 'Report' ? noSysctls : sysctls,
      netfilterBackend: this.#netfilterBackend,
      sysctlRoot: configuration.sysctlRoot,
      // Whether a VIP is probed for duplicates before it is bound.
      asksNetwork: configuration.addressCheck === 'Ask',
    });
  }

  /** Writes a pending state now. */
  flush(): Promise<void> {
    return this.#file.flush();
  }
}

export function openTableStore(
  options: TableStoreOptions,
  backend: NetfilterBackend,
): TableStore | undefined {
  return options.origin === undefined ? undefined : new TableStore(options, options.origin, backend);
}

const noVips: readonly VipBinding[] = [];
const noSysctls: SavedTable['sysctls'] = new Map();

function listOwnedServices(table: IpvsTable): readonly ObservedVirtualService[] {
  return [...table.values()].filter(({ config }) => hasOwnerFlag(config));
}

function isSameTable(a: KernelState, b: KernelState): boolean {
  return (
    a.vips === b.vips &&
    isSameRules(a.packetRules, b.packetRules) &&
    isSameMap(a.sysctls, b.sysctls) &&
    hasSameServices(a.table, b.table)
  );
}

function hasSameServices(a: IpvsTable, b: IpvsTable): boolean {
  const isOwn = (service?: ObservedVirtualService) => service !== undefined && hasOwnerFlag(service.config);
  return listEdits(a, b).every(
    ({ oldValue, newValue }) =>
      (oldValue !== undefined && isSameService(oldValue, newValue)) || ![oldValue, newValue].some(isOwn),
  );
}

function isSameRules(a: PacketRules | undefined, b: PacketRules | undefined): boolean {
  return a === b || (a !== undefined && b !== undefined && isSamePacketRules(a, b));
}

/** Compares by value, because updating connection counts also replaces the service object. */
function isSameService(a: ObservedVirtualService, b: ObservedVirtualService | undefined): boolean {
  return (
    a === b ||
    (b !== undefined &&
      isEqualJson(a.key, b.key) &&
      isSameVirtualServiceConfig(a.config, b.config) &&
      isSameRealServers(a.realServers, b.realServers))
  );
}

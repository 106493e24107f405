import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import type { RealServerResource } from '#api';
import { isSameList, type IpAddress, type Logger, type Timers } from '#base';
import {
  readStoredFile,
  stored,
  warnUnusable,
  writeFileAtomically,
  type StoredFile,
  type StoredFormat,
} from '#runtime';

interface DrainedList {
  readonly addresses: readonly IpAddress[];
}

export const drainedServersFile = 'drained-servers.json';
/** The lock file that commands hold while they change the list. */
export const drainedServersLock = 'drained-servers.lock';

export const drainedServersFormat: StoredFormat<DrainedList> = {
  version: 1,
  earlierVersions: [],
  schema: stored.object<DrainedList>({ addresses: stored.list(stored.ip) }),
  fallback: 'After a restart, the servers of "lvs-operator drain server" get new connections again.',
};

export function readDrainedServers(stateDirectory: string): StoredFile<DrainedList> {
  return readStoredFile(join(stateDirectory, drainedServersFile), drainedServersFormat, {
    renamesUnreadable: false,
  });
}

/** @throws the file system's error */
export function writeDrainedServers(stateDirectory: string, addresses: readonly IpAddress[]): void {
  const path = join(stateDirectory, drainedServersFile);
  writeFileAtomically(
    path,
    `${JSON.stringify({ schemaVersion: drainedServersFormat.version, addresses })}\n`,
  );
  // The L7 switch runs as another user.
  chmodSync(path, 0o644);
}

const pollMs = 1000;

/**
 * The server addresses that a user has drained with `lvs-operator drain server` on a host. The command writes them into
 * the state directory instead of the manifests, which other tools may own. The director and the L7 switch add them to
 * `drainedAddresses` of the RealServers.
 */
export class DrainedServers {
  readonly #options: { readonly stateDirectory: string; readonly timers: Timers; readonly logger: Logger };
  #addresses: readonly IpAddress[] = [];
  #problem: string | undefined;
  /** Caches the drained copy of each RealServer, so that an unchanged RealServer keeps its identity. */
  #drainedCopies = new WeakMap<RealServerResource, RealServerResource>();
  #cancelPoll = (): void => {};

  constructor(options: {
    readonly stateDirectory: string;
    readonly timers: Timers;
    readonly logger: Logger;
  }) {
    this.#options = options;
    this.#read();
  }

  get addresses(): readonly IpAddress[] {
    return this.#addresses;
  }

  watch(onChange: () => void): void {
    this.#cancelPoll = this.#options.timers.after(pollMs, () => {
      this.watch(onChange);
      if (this.#read()) onChange();
    });
  }

  apply<Objects extends { readonly realServers: readonly RealServerResource[] }>(objects: Objects): Objects {
    if (this.#addresses.length === 0) return objects;
    return { ...objects, realServers: objects.realServers.map((realServer) => this.#drain(realServer)) };
  }

  close(): void {
    this.#cancelPoll();
  }

  #drain(resource: RealServerResource): RealServerResource {
    const { spec } = resource;
    const matchingAddresses = this.#addresses.filter((ip) => spec.addresses?.includes(ip));
    if (matchingAddresses.length === 0) return resource;
    const drainedAddresses = [...new Set([...(spec.drainedAddresses ?? []), ...matchingAddresses])];
    const drainedCopy = this.#drainedCopies.get(resource) ?? {
      ...resource,
      spec: { ...spec, drainedAddresses },
    };
    this.#drainedCopies.set(resource, drainedCopy);
    return drainedCopy;
  }

  /** An unusable file changes nothing. @returns whether the list has changed */
  #read(): boolean {
    const { stateDirectory, logger } = this.#options;
    const { value: { addresses = [] } = {}, problem } = readDrainedServers(stateDirectory);
    if (problem !== undefined && problem !== this.#problem) warnUnusable(logger, problem);
    this.#problem = problem;
    if (problem !== undefined || isSameList(addresses, this.#addresses)) return false;
    logger.info('the list of drained servers has changed', { addresses: addresses.join() });
    this.#addresses = addresses;
    this.#drainedCopies = new WeakMap();
    return true;
  }
}

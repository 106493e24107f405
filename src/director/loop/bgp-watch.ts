import { hostname } from 'node:os';
import type { BgpPeerResource, DirectorConfiguration } from '../../api/index.ts';
import { isInCidr, isSameList, parseCidr, type Clock, type Logger, type Timers } from '../../base/index.ts';
import {
  BgpSpeaker,
  BirdProcess,
  standaloneLabels,
  type BgpState,
  type PasswordReader,
} from '../../bgp/index.ts';
import { isOwnAddress } from '../../host-network/index.ts';
import type { DesiredState } from '../../plan/index.ts';
import { entryOf } from '../health/referenced-object.ts';
import type { ReferenceStore } from '../health/reference-store.ts';
import type { Host } from '../host/host.ts';
import type { HostState } from '../host/host-state.ts';
import type { DesiredView } from '../source/desired-source.ts';

export interface BgpWatchOptions {
  readonly stateDirectory: string;
  readonly configuration: DirectorConfiguration;
  /** Undefined without a cluster. */
  readonly nodeName?: string | undefined;
  /** Has the passwords of BGPPeers. */
  readonly secrets: ReferenceStore;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** Loopback and link-local addresses, and those with which keepalived marks a master. */
const hostOnly = ['127.0.0.0/8', '::1/128', 'fe80::/10', '169.254.77.0/24'].map(parseCidr);
const noPeers: readonly BgpPeerResource[] = [];

/** Gives the BGP speaker what the reconciles know. */
export class BgpWatch {
  readonly #options: BgpWatchOptions;
  readonly #host: Pick<Host, 'state'>;
  readonly #speaker: BgpSpeaker;
  #inputs: readonly unknown[] = [];

  constructor(options: BgpWatchOptions, host: Pick<Host, 'state'>, onChange: () => void) {
    const { stateDirectory, clock, configuration, secrets } = options;
    this.#options = options;
    this.#host = host;
    const bird = new BirdProcess(stateDirectory, clock, configuration.bird);
    this.#speaker = new BgpSpeaker({ ...options, bird, readPassword: readPasswordsFrom(secrets), onChange });
  }

  get state(): BgpState | undefined {
    return this.#speaker.state;
  }

  /** Whether this director should announce pools, and has no session at all. */
  get isCutOff(): boolean {
    const { sessions = [], unannounced = [] } = this.state ?? {};
    return unannounced.length > 0 && !sessions.some(({ state }) => state === 'Established');
  }

  /** Must be called in each reconcile. */
  update(view: DesiredView, { vips }: DesiredState): void {
    const { bgpPeers: peers = noPeers, addressPools } = view.resources;
    const { addresses } = this.#host.state;
    const isAsked =
      peers.length > 0 || addressPools.some(({ spec }) => spec.announce?.routed?.peers !== undefined);
    if (!isAsked && !this.#speaker.isInUse) return;
    const inputs = [peers, addressPools, vips, addresses, view.cluster?.facts, view.isComplete];
    if (isSameList(inputs, this.#inputs)) return;
    this.#inputs = inputs;
    this.#speaker.update({
      peers,
      addressPools,
      labels: this.#readLabels(view),
      addresses: this.#listOwnAddresses(vips),
      defaultDevices: Object.values(this.#host.state.uplinkHistory.defaultDevices).flat(),
      isComplete: view.isComplete,
    });
  }

  close(): Promise<void> {
    return this.#speaker.close();
  }

  #listOwnAddresses(vips: DesiredState['vips']): HostState['addresses'] {
    const { gatewayAddresses = [] } = this.#options.configuration.failover ?? {};
    const moving = new Set([...vips.map(({ vip }) => vip), ...gatewayAddresses]);
    return this.#host.state.addresses.filter(
      (address) =>
        !moving.has(address.ip) &&
        !isOwnAddress(address, false) &&
        !hostOnly.some((network) => isInCidr(address.ip, network)),
    );
  }

  #readLabels({ cluster }: DesiredView): Readonly<Record<string, string>> {
    if (cluster === undefined) return standaloneLabels(hostname());
    const { nodes = {}, peers = [] } = cluster.facts;
    const [own] = nodes[this.#options.nodeName ?? '']?.addresses ?? [];
    return peers.find(({ ip }) => ip === own)?.labels ?? {};
  }
}

function readPasswordsFrom(store: ReferenceStore): PasswordReader {
  return async ({ namespace, name, key }) => {
    const secret = { kind: 'Secret', namespace, name } as const;
    try {
      const value = entryOf(await store.get(secret, new Set([key])), key);
      return value === undefined
        ? { problem: `${store.nameOf(secret)} has no entry ${key}` }
        : Buffer.from(value, 'base64').toString('latin1');
    } catch (error) {
      const silent = `${store.nameOf(secret)} cannot be read, as ${store.silence}`;
      return { problem: store.explain(error, secret)?.text ?? silent };
    }
  };
}

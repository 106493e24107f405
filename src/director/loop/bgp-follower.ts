import { hostname } from 'node:os';
import type { BgpPeerResource, DirectorConfiguration } from '#api';
import {
  Caches,
  isEqualJson,
  isInCidr,
  parseCidr,
  type Clock,
  type IpAddress,
  type Logger,
  type Timers,
} from '#base';
import {
  BgpSpeaker,
  BirdProcess,
  standaloneLabels,
  type BgpState,
  type PasswordReader,
  type PeerMessaging,
} from '#bgp';
import { isOwnAddress } from '#host-network';
import type { DesiredState } from '#plan';
import { readDataEntry } from '../health/referenced-object.ts';
import type { ReferenceStore } from '../health/reference-store.ts';
import type { Host } from '../host/host.ts';
import type { HostState } from '../host/host-state.ts';
import type { SourceSnapshot } from '../source/desired-source.ts';
import type { Follower, FollowerReport, AppliedReconcile } from './follower.ts';

export interface BgpFollowerOptions {
  readonly stateDirectory: string;
  readonly configuration: DirectorConfiguration;
  /** Undefined without a cluster. */
  readonly nodeName?: string | undefined;
  /** Has the passwords of BGPPeers. */
  readonly secrets: ReferenceStore;
  readonly host?: Pick<Host, 'keepBfdPorts'> | undefined;
  /** Exchanges messages with the other directors, so that they take turns in applying an edit of the BGP sessions. */
  readonly peers?: PeerMessaging | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** Loopback and link-local addresses, and those with which keepalived marks a master. */
const hostOnlyNetworks = ['127.0.0.0/8', '::1/128', 'fe80::/10', '169.254.77.0/24', '169.254.78.0/24'].map(
  parseCidr,
);
const noPeers: readonly BgpPeerResource[] = [];

/** Passes the BGPPeers, the pools and the addresses of this host to the BGP speaker when they change. */
export class BgpFollower implements Follower {
  readonly #options: BgpFollowerOptions;
  readonly #speaker: BgpSpeaker;
  readonly #caches = new Caches();
  #input: Parameters<BgpSpeaker['update']>[0] | undefined;

  constructor(options: BgpFollowerOptions, onChange: () => void) {
    const { stateDirectory, clock, configuration, secrets } = options;
    this.#options = options;
    const bird = new BirdProcess(stateDirectory, clock, configuration.bird);
    this.#speaker = new BgpSpeaker({ ...options, bird, readPassword: readPasswordsFrom(secrets), onChange });
  }

  get state(): BgpState | undefined {
    return this.#speaker.state;
  }

  /**
   * Takes the result of a reconcile. `announcingPools` also cover the VIPs that are still served after leaving their
   * pool.
   */
  follow({
    sourceSnapshot,
    announcingPools: addressPools,
    declared,
    host,
  }: AppliedReconcile): FollowerReport {
    const { bgpPeers: peers = noPeers } = sourceSnapshot.resources;
    const isConfigured =
      peers.length > 0 || addressPools.some(({ spec }) => spec.announce?.routed?.peers !== undefined);
    if (!isConfigured && !this.#speaker.isInUse) return { bgp: this.#speaker.state };
    const movingAddresses = {
      vips: declared.vips,
      gateways: this.#options.configuration.failover?.gatewayAddresses ?? [],
    };
    const input = {
      peers,
      addressPools,
      labels: this.#readLabels(sourceSnapshot),
      addresses: this.#caches.memo(listFixedAddresses, host.addresses, movingAddresses),
      defaultDevices: Object.values(host.uplinkHistory.defaultDevices).flat(),
      isComplete: sourceSnapshot.isComplete,
    };
    if (!isEqualJson(input, this.#input)) this.#speaker.update((this.#input = input));
    return { bgp: this.#speaker.state };
  }

  close(): Promise<void> {
    return this.#speaker.close();
  }

  /** Returns the labels of this node or host, by which a BGPPeer selects its directors. */
  #readLabels({ cluster }: SourceSnapshot): Readonly<Record<string, string>> {
    if (cluster === undefined) return standaloneLabels(hostname());
    const { nodes = {}, peers = [] } = cluster.facts;
    const [nodeAddress] = nodes[this.#options.nodeName ?? '']?.addresses ?? [];
    return peers.find(({ ip }) => ip === nodeAddress)?.labels ?? {};
  }
}

/** Lists the host's fixed addresses: those that are neither VIPs nor gateway addresses, nor only valid on this host. */
function listFixedAddresses(
  addresses: HostState['addresses'],
  { vips, gateways }: Pick<DesiredState, 'vips'> & { readonly gateways: readonly IpAddress[] },
): HostState['addresses'] {
  // `isOwnAddress` finds the addresses that carry the director's mark, which are its VIPs.
  const nonVipAddresses = addresses.filter((address) => !isOwnAddress(address, false));
  const fixedIps = new Set(nonVipAddresses.map(({ ip }) => ip));
  for (const { vip } of vips) fixedIps.delete(vip);
  return nonVipAddresses.filter(
    (address) =>
      fixedIps.has(address.ip) &&
      !gateways.includes(address.ip) &&
      !hostOnlyNetworks.some((network) => isInCidr(address.ip, network)),
  );
}

function readPasswordsFrom(store: ReferenceStore): PasswordReader {
  return async ({ namespace, name, key }) => {
    const secret = { kind: 'Secret', namespace, name } as const;
    try {
      const value = readDataEntry(await store.get(secret, new Set([key])), key);
      return value === undefined
        ? { problem: `${store.nameOf(secret)} has no entry ${key}` }
        : Buffer.from(value, 'base64').toString('latin1');
    } catch (error) {
      const unavailable = `${store.nameOf(secret)} cannot be read, as ${store.unavailableReason}`;
      return { problem: store.explain(error, secret)?.text ?? unavailable };
    }
  };
}

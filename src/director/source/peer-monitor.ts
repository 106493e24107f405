import { isEqualJson, type IpAddress, type Timers } from '#base';
import { beatMs, type Peers } from '#peers';
import type { Resources } from '#plan';
import type { ProblemStatus } from './desired-source.ts';
import { computeManifestDigest, findDifferingObjects, type ManifestDigest } from './manifest-digest.ts';
import { PeerComparison } from './peer-comparison.ts';
import {
  canTakeOver,
  encodeSettings,
  findSettingDifferences,
  type FailoverSettings,
} from './settings-digest.ts';

export interface PeerMonitorOptions {
  /** The messages between directors. `lastMessagesOf` returns the last message of a kind from each peer. */
  readonly peers: Pick<Peers, 'lastMessagesOf' | 'send'>;
  readonly version: string;
  readonly timers: Timers;
  readonly settings: FailoverSettings;
  /** The objects that this director uses. */
  readonly read: () => Resources;
  /** Whether this director would serve if the master left. */
  readonly canTakeOver: () => boolean;
  /** Called with the warnings whenever they change. */
  readonly onChange: (problems: readonly ProblemStatus[]) => void;
}

const maxNamedObjects = 5;

/**
 * Warns when another director has other manifests or settings, because a failover would then change what clients get.
 * Directors send each other digests of both, every `beatMs`.
 */
export class PeerMonitor {
  readonly #options: PeerMonitorOptions;
  readonly #manifests = new PeerComparison();
  readonly #settings = new PeerComparison();
  #ownDigest: { readonly resources: Resources; readonly digest: ManifestDigest } | undefined;
  #problems: readonly ProblemStatus[] = [];
  #cancel: () => void;

  constructor(options: PeerMonitorOptions) {
    this.#options = options;
    this.#cancel = options.timers.after(beatMs, () => this.#exchangeDigests());
  }

  /** Whether another director has recently said that it can take over. */
  get hasSuccessor(): boolean {
    return [...this.#options.peers.lastMessagesOf('settings').values()].some(canTakeOver);
  }

  /** Compares the manifests now, because a drain cannot wait until a difference has lasted. */
  listManifestDifferences(): readonly ProblemStatus[] {
    const { peers, read, version } = this.#options;
    const digest = computeManifestDigest(read(), version);
    return [...peers.lastMessagesOf('manifests')].flatMap(([peer, bytes]) => {
      const names = findDifferingObjects(digest, bytes);
      return names === undefined ? [] : describeManifestDifference({ peer, names });
    });
  }

  /**
   * Sends the settings and the ability to take over. Call it when that changes.
   * @returns the datagram
   */
  announce(): Buffer {
    const { peers, settings } = this.#options;
    const bytes = encodeSettings(settings, this.#options.canTakeOver());
    peers.send(bytes);
    return bytes;
  }

  close(): void {
    this.#cancel();
  }

  #exchangeDigests(): void {
    const { timers, read, version, peers, onChange } = this.#options;
    this.#cancel = timers.after(beatMs, () => this.#exchangeDigests());
    const settings = this.announce();
    const resources = read();
    if (this.#ownDigest?.resources !== resources)
      this.#ownDigest = { resources, digest: computeManifestDigest(resources, version) };
    const { digest } = this.#ownDigest;
    peers.send(digest.bytes);
    const problems = [
      ...this.#manifests
        .compare(peers.lastMessagesOf('manifests'), (bytes) => findDifferingObjects(digest, bytes))
        .map(describeManifestDifference),
      ...this.#settings
        .compare(peers.lastMessagesOf('settings'), (bytes) => findSettingDifferences(settings, bytes))
        .map(describeSettingDifference),
    ];
    if (isEqualJson(problems, this.#problems)) return;
    this.#problems = problems;
    onChange(problems);
  }
}

interface Difference {
  readonly peer: IpAddress;
  readonly names: readonly string[];
}

function describeManifestDifference({ peer, names }: Difference): ProblemStatus {
  const listed = `${names.slice(0, maxNamedObjects).join(', ')}${names.length > maxNamedObjects ? ' and more' : ''}`;
  const where = names.length === 0 ? 'It has objects that this one lacks.' : `Compare ${listed}.`;
  return {
    where: 'failover.directors',
    object: undefined,
    severity: 'warning',
    reason: 'ManifestsDiffer',
    message:
      `The director ${peer} has other manifests, so a failover would change what clients get. ${where} ` +
      'Copy the same files to all directors. Only the master adds VIPs.',
  };
}

function describeSettingDifference({ peer, names }: Difference): ProblemStatus {
  return {
    where: 'failover',
    object: undefined,
    severity: 'warning',
    reason: 'SettingsDiffer',
    message:
      `The director ${peer} has another value of ${names.map((name) => `failover.${name}`).join(', ')}, so a ` +
      'failover may not work. Use the same failover settings on all directors, and restart those that you edit.',
  };
}

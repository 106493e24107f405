import { isEqualJson, type IpAddress, type Timers } from '../../base/index.ts';
import type { Resources } from '../../plan/index.ts';
import type { ProblemStatus } from './desired-source.ts';
import { computeDigest, findDifferences, type ManifestDigest } from './manifest-digest.ts';
import type { PeerLink } from './peer-link.ts';

export interface PeerManifestsOptions {
  readonly link: PeerLink;
  readonly version: string;
  readonly timers: Timers;
  /** This director's objects, or undefined until it has read all of them. */
  readonly read: () => Resources | undefined;
  /** Called with the warnings whenever they change. */
  readonly onChange: (problems: readonly ProblemStatus[]) => void;
}

const beatMs = 2000;
/** A difference must last this long, because users copy their files to one director after the other. */
const differingBeats = 3;
/** Nothing is said about a director that has been silent for this long. */
const silentBeats = 3;
const namedObjects = 5;

/**
 * Warns when another director has other manifests, because a failover would then change what clients get. Directors
 * send each other a digest over UDP. It is not authenticated, so it only ever leads to this warning.
 */
export class PeerManifests {
  readonly #options: PeerManifestsOptions;
  readonly #peers = new Map<IpAddress, { bytes: Buffer; silent: number; differing: number }>();
  #own: { readonly resources: Resources; readonly digest: ManifestDigest } | undefined;
  #problems: readonly ProblemStatus[] = [];
  #cancel: () => void;

  constructor(options: PeerManifestsOptions) {
    this.#options = options;
    options.link.listen('LM', (bytes, from) => {
      this.#peers.set(from, { bytes, silent: 0, differing: this.#peers.get(from)?.differing ?? 0 });
    });
    this.#cancel = options.timers.after(beatMs, () => this.#beat());
  }

  close(): void {
    this.#cancel();
  }

  #beat(): void {
    const { timers, read, version, link, onChange } = this.#options;
    this.#cancel = timers.after(beatMs, () => this.#beat());
    const resources = read();
    if (resources === undefined) return;
    if (this.#own?.resources !== resources)
      this.#own = { resources, digest: computeDigest(resources, version) };
    const { digest } = this.#own;
    link.open();
    link.send(digest.bytes);
    const problems = this.#compare(digest);
    if (isEqualJson(problems, this.#problems)) return;
    this.#problems = problems;
    onChange(problems);
  }

  #compare(digest: ManifestDigest): readonly ProblemStatus[] {
    return [...this.#peers].flatMap(([ip, peer]) => {
      const names = ++peer.silent > silentBeats ? undefined : findDifferences(digest, peer.bytes);
      peer.differing = names === undefined ? 0 : peer.differing + 1;
      return names === undefined || peer.differing < differingBeats ? [] : describeDifference(ip, names);
    });
  }
}

function describeDifference(peer: IpAddress, names: readonly string[]): ProblemStatus {
  const listed = `${names.slice(0, namedObjects).join(', ')}${names.length > namedObjects ? ' and more' : ''}`;
  const where = names.length === 0 ? 'It has objects that this one lacks.' : `Compare ${listed}.`;
  return {
    where: 'failover.directors',
    object: undefined,
    severity: 'warning',
    reason: 'ManifestsDiffer',
    message:
      `The director ${peer} has other manifests, so a failover would change what clients get. ${where} ` +
      'Copy the same files to all directors.',
  };
}

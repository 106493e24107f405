import { join } from 'node:path';
import type { Logger } from '#base';
import { formatObjectRef, readObjectRef, type Resource } from '#api';
import {
  groupResources,
  readSavedObjects,
  takeParseCacheEntry,
  writeNetworksAsText,
  type YamlParseCache,
  type ManifestObject,
} from '#manifests';
import type { ClusterFacts, Resources } from '#plan';
import { loadStoredFile, type LoadOptions } from '#runtime';
import {
  formatClusterFacts,
  lastGoodFormat,
  readClusterFacts,
  type StoredLastGood,
} from './last-good-format.ts';
import { DebouncedFile } from './debounced-file.ts';

const lastGoodFile = 'last-good.json';
/** The number of objects that are serialized in one chunk. */
const objectsPerChunk = 100;

/** What an earlier process has served. */
export interface LastGood {
  /** The objects, keyed by `formatObjectRef`. */
  readonly objects: ReadonlyMap<string, ManifestObject>;
  /** The same objects by kind, with slices and labels in a cluster. */
  readonly resources: Resources;
  readonly cluster: ClusterFacts | undefined;
}

/** The state to save. */
export interface LastGoodState {
  readonly accepted: Resources;
  /**
   * All objects that the source provides. Slices, BGPPeers and labels are saved from here, because the plan does not
   * accept or reject them.
   */
  readonly view: Resources;
  readonly cluster: ClusterFacts | undefined;
  readonly fileOf: (object: Resource) => string | undefined;
}

/**
 * Saves the last accepted version of every object. After a restart, the director uses it for objects that have become
 * unreadable or are now rejected, and while the API server is unreachable.
 */
export class LastGoodStore {
  readonly #path: string;
  readonly #loadOptions: LoadOptions;
  readonly #file: DebouncedFile<LastGoodState>;
  /** The cached content of the file, which startup needs several times before it saves a new one. */
  #content: StoredLastGood | undefined;
  readonly #texts = new WeakMap<Resource, { readonly file: string; readonly text: string }>();

  /**
   * @param options `renamesUnreadable` renames an unreadable file to `NAME.unreadable`. A command that only reads
   * passes false.
   */
  constructor(
    stateDirectory: string,
    logger: Pick<Logger, 'warn'>,
    { renamesUnreadable } = { renamesUnreadable: true },
  ) {
    this.#loadOptions = { logger, renamesUnreadable };
    this.#path = join(stateDirectory, lastGoodFile);
    this.#file = new DebouncedFile({
      path: this.#path,
      isSame: isSameState,
      format: (state) => this.#format(state),
      logger,
      failureMessage: 'the last good state was not saved',
    });
  }

  /** Returns an empty state if the file is missing or damaged. */
  load(): LastGood {
    const { objects: entries, namespaceLabels = {}, cluster } = this.#read();
    const objects = readSavedObjects(this.#path, entries, this.#loadOptions);
    const resources = groupResources(objects.values());
    if (cluster === undefined) return { objects, resources, cluster };
    const realServerSlices = [...objects.values()].flatMap(({ resource }) =>
      resource.kind === 'RealServerSlice' ? [resource] : [],
    );
    return {
      objects,
      resources: {
        ...resources,
        realServerSlices,
        namespaceLabels: new Map(Object.entries(namespaceLabels)),
      },
      cluster: readClusterFacts(cluster),
    };
  }

  /**
   * Returns the saved manifest objects, keyed by the digest of their YAML documents, so that unchanged documents need
   * not be parsed again.
   */
  readParseCache(): YamlParseCache {
    return new Map(
      this.#read().objects.flatMap(({ digest, resource }) =>
        digest === undefined ? [] : [[digest, resource] as const],
      ),
    );
  }

  /** The names of all saved objects (`formatObjectRef`). This is much cheaper than parsing the objects. */
  listNames(): ReadonlySet<string> {
    const refs = this.#read().objects.map(({ resource }) => readObjectRef(resource));
    return new Set(refs.flatMap((ref) => (ref === undefined ? [] : [formatObjectRef(ref)])));
  }

  #read(): StoredLastGood {
    return (this.#content ??= loadStoredFile(this.#path, lastGoodFormat, this.#loadOptions) ?? {
      objects: [],
    });
  }

  /** Saves the state soon, unless it is the last saved one. */
  saveSoon(state: LastGoodState): void {
    this.#content = undefined;
    this.#file.saveSoon(state);
  }

  /** Writes a pending state now. */
  flush(): Promise<void> {
    return this.#file.flush();
  }

  *#format({ accepted, view, cluster, fileOf }: LastGoodState): Generator<string> {
    const resources: readonly Resource[] = [
      ...accepted.addressPools,
      ...accepted.virtualServices,
      ...accepted.realServers,
      ...(view.realServerSlices ?? []),
      ...(view.bgpPeers ?? []),
    ];
    yield `{"schemaVersion":${lastGoodFormat.version},"objects":[`;
    for (let first = 0; first < resources.length; first += objectsPerChunk) {
      const part = resources.slice(first, first + objectsPerChunk);
      const texts = part.map((resource) => this.#formatObject(resource, fileOf(resource) ?? ''));
      yield `${first === 0 ? '' : ',\n'}${texts.join(',\n')}`;
    }
    const extraFields = {
      ...(view.namespaceLabels === undefined
        ? {}
        : { namespaceLabels: Object.fromEntries(view.namespaceLabels) }),
      ...(cluster === undefined ? {} : { cluster: formatClusterFacts(cluster) }),
    };
    const tail = JSON.stringify(extraFields).slice(1, -1);
    yield `]${tail === '' ? '' : `,\n${tail}`}}\n`;
  }

  /** Formats each object once, since an object stays the same until it is edited. */
  #formatObject(resource: Resource, file: string): string {
    // Slices are most of the file, so their text is not cached. They contain no CIDRs to convert, which makes
    // formatting them cheap.
    if (resource.kind === 'RealServerSlice') return JSON.stringify({ file, resource });
    const cached = this.#texts.get(resource);
    if (cached?.file === file) return cached.text;
    // An object from a manifest is saved as it was written, together with the digest of its document.
    const source = takeParseCacheEntry(resource);
    const text =
      source === undefined
        ? JSON.stringify({ file, resource }, writeNetworksAsText)
        : JSON.stringify({ file, digest: source.digest, resource: source.value });
    this.#texts.set(resource, { file, text });
    return text;
  }
}

function isSameState(a: LastGoodState, b: LastGoodState): boolean {
  return (
    a.accepted === b.accepted &&
    a.view.realServerSlices === b.view.realServerSlices &&
    a.view.bgpPeers === b.view.bgpPeers &&
    a.view.namespaceLabels === b.view.namespaceLabels &&
    a.cluster === b.cluster
  );
}

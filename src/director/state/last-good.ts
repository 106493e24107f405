import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatCidr, isRecord, parseCidr, parseIpAddress } from '../../base/index.ts';
import type { Logger } from '../../base/index.ts';
import { formatObjectRef, objectRefOf, parseResource, readObjectRef } from '../../api/index.ts';
import type { RealServerSliceResource, Resource } from '../../api/index.ts';
import { groupResources, takeSource, writeNetworksAsText } from '../../manifests/index.ts';
import type { KnownDocuments, ManifestObject } from '../../manifests/index.ts';
import type { ClusterFacts, NamespaceLabels, PeerFacts, Resources } from '../../plan/index.ts';
import { QuietFile } from './quiet-file.ts';

const lastGoodFile = 'last-good.json';
/** Raised when a field changes its meaning. */
const schemaVersion = 1;
/** So many objects are formatted at once. */
const objectsOfPart = 100;

/** What an earlier process has served. */
export interface LastGood {
  /** By `formatObjectRef`. */
  readonly objects: ReadonlyMap<string, ManifestObject>;
  /** The same objects by kind, with slices and labels in a cluster. */
  readonly resources: Resources;
  readonly cluster: ClusterFacts | undefined;
}

/** The state to save. */
export interface LastGoodState {
  readonly accepted: Resources;
  /** The view of the objects. Slices and labels are saved from here, because no rule accepts or refuses them. */
  readonly view: Resources;
  readonly cluster: ClusterFacts | undefined;
  readonly fileOf: (object: Resource) => string | undefined;
}

/**
 * Saves the last accepted version of every object. After a restart the director uses it for objects that have become
 * unreadable or refused in the meantime, and while the API server does not answer.
 */
export class LastGoodStore {
  readonly #path: string;
  readonly #file: QuietFile<LastGoodState>;
  /** The content of the file. A start asks for it several times before it saves a new one. */
  #body: Body | undefined;
  readonly #texts = new WeakMap<Resource, { readonly file: string; readonly text: string }>();

  constructor(stateDirectory: string, logger: Logger) {
    this.#path = join(stateDirectory, lastGoodFile);
    this.#file = new QuietFile({
      path: this.#path,
      isSame: isSameState,
      format: (state) => this.#format(state),
      logger,
      failure: 'the last good state was not saved',
    });
  }

  /** Returns nothing if the file is missing or damaged. */
  load(): LastGood {
    return readLastGood(this.#read());
  }

  /** The saved objects of manifests, by the text of their documents. */
  listDocuments(): KnownDocuments {
    return new Map(
      listEntries(this.#read()).flatMap(({ digest, resource }) =>
        typeof digest === 'string' ? [[digest, resource] as const] : [],
      ),
    );
  }

  /** The names of all saved objects (`formatObjectRef`). This is much cheaper than parsing the objects. */
  listNames(): ReadonlySet<string> {
    const refs = listEntries(this.#read()).map(({ resource }) => readObjectRef(resource));
    return new Set(refs.flatMap((ref) => (ref === undefined ? [] : [formatObjectRef(ref)])));
  }

  #read(): Body {
    return (this.#body ??= this.#readFile());
  }

  #readFile(): Body {
    let document: unknown;
    try {
      document = JSON.parse(readFileSync(this.#path, 'utf8'));
    } catch {
      return {};
    }
    return isRecord(document) && document['schemaVersion'] === schemaVersion ? document : {};
  }

  /** Saves the state soon, unless it is the last saved one. */
  saveSoon(state: LastGoodState): void {
    this.#body = undefined;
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
    ];
    yield `{"schemaVersion":${schemaVersion},"objects":[`;
    for (let first = 0; first < resources.length; first += objectsOfPart) {
      const part = resources.slice(first, first + objectsOfPart);
      const texts = part.map((resource) => this.#formatObject(resource, fileOf(resource) ?? ''));
      yield `${first === 0 ? '' : ',\n'}${texts.join(',\n')}`;
    }
    const more = {
      ...(view.namespaceLabels === undefined
        ? {}
        : { namespaceLabels: Object.fromEntries(view.namespaceLabels) }),
      ...(cluster === undefined ? {} : { cluster: formatClusterFacts(cluster) }),
    };
    const tail = JSON.stringify(more).slice(1, -1);
    yield `]${tail === '' ? '' : `,\n${tail}`}}\n`;
  }

  /** Formats each object once, since an object stays the same until it is edited. */
  #formatObject(resource: Resource, file: string): string {
    const known = this.#texts.get(resource);
    if (known?.file === file) return known.text;
    const source = takeSource(resource);
    const text =
      source === undefined
        ? JSON.stringify({ file, resource }, writeNetworksAsText)
        : JSON.stringify({ file, digest: source.digest, resource: source.value });
    this.#texts.set(resource, { file, text });
    return text;
  }
}

interface Body {
  readonly objects?: unknown;
  readonly namespaceLabels?: unknown;
  readonly cluster?: unknown;
}

interface Entry {
  readonly file?: unknown;
  readonly digest?: unknown;
  readonly resource?: unknown;
}

function listEntries({ objects }: Body): readonly Entry[] {
  return Array.isArray(objects) ? objects.filter(isRecord) : [];
}

function isSameState(a: LastGoodState, b: LastGoodState): boolean {
  return (
    a.accepted === b.accepted &&
    a.view.realServerSlices === b.view.realServerSlices &&
    a.view.namespaceLabels === b.view.namespaceLabels &&
    a.cluster === b.cluster
  );
}

/** Skips objects that cannot be parsed. */
function readLastGood(body: Body): LastGood {
  const objects = new Map<string, ManifestObject>();
  const realServerSlices: RealServerSliceResource[] = [];
  for (const { file, resource } of listEntries(body)) {
    // A saved slice has the field `metadata.controller`, which the parser makes from the owner references and does
    // not accept.
    const parsed = parseResource(resource, { unknownFields: 'ignore' });
    if (!parsed.ok || typeof file !== 'string') continue;
    const ref = objectRefOf(parsed.resource);
    objects.set(formatObjectRef(ref), {
      ref,
      resource: parsed.resource,
      file,
      locate: () => ({ file, line: 1, column: 1 }),
    });
    if (parsed.resource.kind === 'RealServerSlice') realServerSlices.push(parsed.resource);
  }
  const facts = readClusterFacts(body.cluster);
  return {
    objects,
    resources: {
      ...groupResources(objects.values()),
      ...(facts === undefined
        ? {}
        : { realServerSlices, namespaceLabels: readNamespaceLabels(body.namespaceLabels) }),
    },
    cluster: facts,
  };
}

function readNamespaceLabels(value: unknown): NamespaceLabels {
  const labels = new Map<string, Readonly<Record<string, string>>>();
  for (const [namespace, map] of Object.entries(value instanceof Object ? value : {})) {
    if (map instanceof Object) labels.set(namespace, map as Readonly<Record<string, string>>);
  }
  return labels;
}

function formatClusterFacts(facts: ClusterFacts): Record<keyof ClusterFacts, unknown> {
  return {
    nodeAddresses: facts.nodeAddresses,
    directorAddresses: facts.directorAddresses ?? [],
    peers: facts.peers ?? [],
    nodes: facts.nodes ?? {},
    podCidrs: facts.podCidrs.map(formatCidr),
    serviceCidrs: facts.serviceCidrs.map(formatCidr),
    apiServerAddresses: facts.apiServerAddresses,
  };
}

/** Undefined if any part cannot be read, because an incomplete list of forbidden addresses would be wrong. */
function readClusterFacts(value: unknown): ClusterFacts | undefined {
  if (!(value instanceof Object)) return undefined;
  const texts = (name: keyof ClusterFacts): readonly string[] =>
    ((value as Record<string, unknown>)[name] as readonly string[]).map(String);
  // An earlier version has not written those of directors.
  const textsIfThere = (name: keyof ClusterFacts): readonly string[] => (name in value ? texts(name) : []);
  try {
    return {
      nodeAddresses: texts('nodeAddresses').map(parseIpAddress),
      directorAddresses: textsIfThere('directorAddresses').map(parseIpAddress),
      peers: 'peers' in value ? (value.peers as readonly PeerFacts[]).map(readPeer) : [],
      nodes: readNodes((value as Partial<ClusterFacts>).nodes),
      podCidrs: texts('podCidrs').map(parseCidr),
      serviceCidrs: texts('serviceCidrs').map(parseCidr),
      apiServerAddresses: texts('apiServerAddresses').map(parseIpAddress),
    };
  } catch {
    return undefined;
  }
}

function readNodes(nodes: ClusterFacts['nodes'] = {}): ClusterFacts['nodes'] {
  return Object.fromEntries(
    Object.entries(nodes).map(([name, { addresses, path }]) => [
      name,
      {
        addresses: addresses.map(parseIpAddress),
        ...(path && { path: { ...path, addresses: path.addresses.map(parseIpAddress) } }),
      },
    ]),
  );
}

function readPeer({ ip, labels }: PeerFacts): PeerFacts {
  return { ip: parseIpAddress(ip), labels };
}

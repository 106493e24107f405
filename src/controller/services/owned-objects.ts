import { apiVersion, type ControllerRef, type RealServerSpec, type VirtualServiceSpec } from '#api';
import { formatCidr, isEqualJson, objectKey, parseObjectKey, type ObjectKey, type Problem } from '#base';
import { fieldsOf, isOwnerOfType, listOf, parserOf, virtualServiceType } from '#cluster';
import {
  apiVersionOf,
  isKubeError,
  isOlderVersion,
  type KubeClient,
  type KubeError,
  type KubeObject,
  type ResourceType,
} from '#kube';
import type { TrackedKinds } from '../stores/tracked-kinds.ts';
import { enforcedRanges, type EnforcedRanges } from './source-ranges.ts';

/** The user's Service or Gateway for which we write objects. */
export interface Owner {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

/** An object that serves an owner, in its namespace. */
export interface DesiredObject {
  readonly type: ResourceType;
  readonly name: string;
  /** The spec as a user would write it, without defaults. */
  readonly specWithoutDefaults: Readonly<Record<string, unknown>>;
  /** The spec with all defaults, as the store has it. */
  readonly spec: VirtualServiceSpec | RealServerSpec;
}

export interface OwnedObjectsOptions {
  readonly kinds: Pick<TrackedKinds, 'virtualServices' | 'realServers'>;
  /** A fenced client: writes fail when this process does not lead. */
  readonly client: KubeClient;
  readonly fieldManager: string;
  /** The kind of the owners: Service or Gateway. */
  readonly ownerType: ResourceType;
}

/** An existing object, ours or a user's, with the fields that decide its ownership. */
interface FoundObject {
  readonly uid: string;
  readonly resourceVersion: string;
  readonly owner: ControllerRef | undefined;
  /** Undefined if the object cannot be parsed. */
  readonly spec: unknown;
}

interface LastWrite {
  /** The uid of the owner. */
  readonly uid: string;
  readonly spec: unknown;
  /** The object's resource version after the write. */
  readonly version: string;
}

/** Reads and writes the objects owned by one kind of owner. Other objects are never touched. */
export class OwnedObjects {
  readonly #options: OwnedObjectsOptions;
  /** Our own writes that the watch has not delivered yet. */
  readonly #pendingWrites = new Map<string, LastWrite>();

  constructor(options: OwnedObjectsOptions) {
    this.#options = options;
  }

  /**
   * Returns the desired objects whose names are already taken by objects that we do not own, such as a user's. With
   * `adoptsOrphans`, an object without an owner is no collision, because it will be taken over.
   */
  async findNameCollisions<T extends Pick<DesiredObject, 'type' | 'name'>>(
    { namespace, adoptsOrphans = false }: Pick<Owner, 'namespace'> & { readonly adoptsOrphans?: boolean },
    desired: readonly T[],
    signal: AbortSignal,
  ): Promise<readonly T[]> {
    const found = await Promise.all(
      desired.map(({ type, name }) => this.#find(type, objectKey({ namespace, name }), signal)),
    );
    const isForeign = ({ owner }: FoundObject): boolean =>
      owner === undefined ? !adoptsOrphans : !this.#isOfOwnerKind(owner);
    return desired.filter((_, index) => found[index] !== undefined && isForeign(found[index]));
  }

  /**
   * Creates the object, or updates its spec if it differs. Call `findNameCollisions` first. If a user creates an object with
   * this name concurrently, the API server rejects ours.
   * @throws KubeError LVS_KUBE_CONFLICT when the store is behind
   */
  async #write(owner: Owner, desired: DesiredObject, signal: AbortSignal): Promise<void> {
    const { client, fieldManager, ownerType } = this.#options;
    const { type, name, specWithoutDefaults, spec } = desired;
    const { namespace, uid } = owner;
    const found = await this.#find(type, objectKey({ namespace, name }), signal);
    if (this.#isWritePending(owner, desired)) return;
    if (found?.owner?.uid === uid && isEqualJson(found.spec, spec)) return;
    const reference = {
      apiVersion: apiVersionOf(ownerType),
      kind: ownerType.kind,
      name: owner.name,
      uid,
      controller: true,
    };
    let resourceVersion = found?.resourceVersion ?? '';
    if (found !== undefined && found.owner?.uid !== uid) {
      // The object has no owner, or belonged to a deleted owner of this name. An apply could keep the old reference,
      // and only one controller reference is allowed.
      const metadata = { resourceVersion, ownerReferences: [reference] };
      const owned = await client.mergePatch(
        type,
        { namespace, name },
        { metadata },
        { fieldManager, signal },
      );
      resourceVersion = owned.metadata.resourceVersion ?? '';
    }
    const object: KubeObject = {
      apiVersion,
      kind: type.kind,
      metadata: {
        namespace,
        name,
        ...(found && { uid: found.uid, resourceVersion }),
        ownerReferences: [reference],
      },
      spec: specWithoutDefaults,
    };
    const stored = await client
      .apply(type, object, { fieldManager, isForced: found !== undefined, signal })
      .catch(async (error: unknown) => {
        // An apply turns `tcp: {}` into null if it had fields before, and is then rejected. An update works.
        if (found === undefined || !isKubeError(error) || !error.message.includes('Invalid value: "null"'))
          throw error;
        const current = await client.get(type, { namespace, name }, { signal });
        return { ...current, metadata: { ...current.metadata, resourceVersion } };
      });
    // An apply keeps fields that others have added.
    const isUpToDate = isEqualJson(parseSpec(type, stored), spec);
    const updated = isUpToDate
      ? stored
      : await client.update(type, { ...stored, spec: specWithoutDefaults }, { signal });
    this.#pendingWrites.set(idOf(owner, desired), {
      uid,
      spec,
      version: updated.metadata.resourceVersion ?? '0',
    });
  }

  /**
   * Writes the objects of an owner. If the API server rejects the VirtualService, a patch of only its source ranges is
   * tried, so that new restrictions take effect.
   */
  async writeAll(
    owner: Owner,
    objects: readonly DesiredObject[],
    sourceRanges: readonly string[],
    signal: AbortSignal,
  ): Promise<void> {
    for (const object of objects) {
      const rejection = await catchRejection(() => this.#write(owner, object, signal));
      if (rejection === undefined) continue;
      if (object.type === virtualServiceType)
        await this.applySourceRanges(owner, object.name, sourceRanges, signal);
      throw rejection;
    }
  }

  /**
   * Applies an owner's source ranges to its VirtualService, for when the rest of the spec cannot be written.
   * @returns the ranges in force, or undefined if the owner has no ranges or no VirtualService
   * @throws KubeError LVS_KUBE_CONFLICT when the store is behind
   */
  async applySourceRanges(
    { namespace, uid }: Owner,
    name: string,
    sourceRanges: readonly string[],
    signal: AbortSignal,
  ): Promise<EnforcedRanges | undefined> {
    const { client, fieldManager, kinds } = this.#options;
    const entry = kinds.virtualServices.store.entry(objectKey({ namespace, name }));
    if (entry?.object.metadata.controller?.uid !== uid) return undefined;
    const { resourceVersion, object } = entry;
    const enforced = enforcedRanges(sourceRanges, object.spec);
    if (enforced === undefined || isEqualJson(enforced.ranges, object.spec.sourceRanges.map(formatCidr)))
      return enforced;
    const patch = { metadata: { resourceVersion }, spec: { sourceRanges: enforced.ranges } };
    await client.mergePatch(virtualServiceType, { namespace, name }, patch, { fieldManager, signal });
    return enforced;
  }

  /**
   * Whether this spec was written, and the store does not have it yet. A write that has reached the store is forgotten.
   */
  #isWritePending(owner: Owner, desired: DesiredObject): boolean {
    const { type, spec } = desired;
    const id = idOf(owner, desired);
    const last = this.#pendingWrites.get(id);
    if (last === undefined) return false;
    const isBehind = isOlderVersion(this.#store(type).observedVersion ?? '0', last.version);
    if (!isBehind) this.#pendingWrites.delete(id);
    return isBehind && last.uid === owner.uid && isEqualJson(last.spec, spec);
  }

  /** Makes directors remove an owner's VirtualService without a drain once it is deleted. */
  async skipDrain({ namespace, name, uid }: Owner, signal: AbortSignal): Promise<void> {
    const { client, fieldManager, kinds } = this.#options;
    const stored = kinds.virtualServices.store.get(objectKey({ namespace, name }));
    if (stored?.metadata.controller?.uid !== uid || stored.spec.drain.timeoutSeconds === 0) return;
    const patch = { spec: { drain: { timeoutSeconds: 0, settleSeconds: 0, udpSeconds: 0 } } };
    await client.mergePatch(virtualServiceType, { namespace, name }, patch, { fieldManager, signal });
  }

  /** Deletes an object if this owner has it. */
  async remove(type: ResourceType, key: ObjectKey, ownerUid: string, signal: AbortSignal): Promise<void> {
    const found = await this.#find(type, key, signal);
    if (found?.owner?.uid !== ownerUid) return;
    await this.#options.client.deleteIfExists(type, parseObjectKey(key), found.uid);
  }

  #isOfOwnerKind(owner: ControllerRef | undefined): boolean {
    return isOwnerOfType(this.#options.ownerType, owner);
  }

  #store(type: ResourceType) {
    const { virtualServices, realServers } = this.#options.kinds;
    return type === virtualServiceType ? virtualServices.store : realServers.store;
  }

  async #find(type: ResourceType, key: ObjectKey, signal: AbortSignal): Promise<FoundObject | undefined> {
    const store = this.#store(type);
    const entry = store.entry(key);
    if (!store.malformed.has(key)) {
      if (entry === undefined) return undefined;
      const { uid, resourceVersion, object } = entry;
      return { uid, resourceVersion, owner: object.metadata.controller, spec: object.spec };
    }
    // The store does not know the owner of an object that cannot be parsed, so the API server is queried.
    const { metadata } = await this.#options.client.get(type, parseObjectKey(key), { signal });
    const [owner] = listOf(metadata['ownerReferences'])
      .map(fieldsOf)
      .filter(({ controller }) => controller === true);
    return {
      uid: metadata.uid ?? '',
      resourceVersion: metadata.resourceVersion ?? '',
      owner: owner as ControllerRef | undefined,
      spec: undefined,
    };
  }
}

/** Runs writes, and returns the error if the API server rejects one, so that a status can report it first. */
export async function catchRejection(writes: () => Promise<void>): Promise<KubeError | undefined> {
  try {
    await writes();
    return undefined;
  } catch (error) {
    if (isKubeError(error) && error.isRejection) return error;
    throw error;
  }
}

export function describeRejection({ answer: serverMessage }: KubeError): Problem {
  return {
    reason: 'WriteRefused',
    message: `The API server rejects the objects that serve it: ${serverMessage}`,
  };
}

function idOf({ namespace }: Owner, { type, name }: DesiredObject): string {
  return `${type.plural}/${namespace}/${name}`;
}

/** Returns undefined if the object cannot be parsed. */
function parseSpec(type: ResourceType, object: KubeObject): unknown {
  const parse = type === virtualServiceType ? parserOf('VirtualService') : parserOf('RealServer');
  try {
    return parse(object).spec;
  } catch {
    return undefined;
  }
}

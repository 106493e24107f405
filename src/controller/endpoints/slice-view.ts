import type { RealServerSliceResource } from '#api';
import { objectKey, type ObjectKey } from '#base';
import { isOlderVersion, type StoreChange } from '#kube';
import type { EndpointStores } from '../stores/indexes.ts';
import type { StoredSlice } from './slice-writes.ts';

/** Our last write to a slice, while the store may not have it yet. */
type OwnWrite =
  | { readonly kind: 'written'; readonly slice: StoredSlice }
  | { readonly kind: 'deleted'; readonly uid: string };

export interface OwnedSlices {
  /** Slices with the uid of the RealServer. */
  readonly ownedSlices: readonly StoredSlice[];
  /**
   * Slices that name the RealServer but have another owner uid or none. They belong to an older RealServer with the
   * same name, or were created by another client.
   */
  readonly orphans: readonly StoredSlice[];
}

/**
 * Our slices as this process knows them: the objects from the watch, overlaid with our own later writes. Without the
 * overlay, the next reconcile could see a stale slice and create a new one for endpoints that are already placed.
 */
export class SliceView {
  readonly #store: EndpointStores['realServerSlices'];
  readonly #writes = new Map<ObjectKey, OwnWrite>();
  /** The owner uid of each slice that was written but is not in the store yet, by slice key. */
  readonly #ownersOfUnstored = new Map<ObjectKey, string>();

  constructor(store: EndpointStores['realServerSlices']) {
    this.#store = store;
  }

  /**
   * Calls `onForeignChange` with the key of the RealServer when another client changes, creates or deletes one of its
   * slices.
   * @returns a function that unsubscribes
   */
  watch(onForeignChange: (realServerKey: ObjectKey) => void): () => void {
    return this.#store.subscribe((change) => {
      const isOwnWrite = this.#dropArrivedWrites(change);
      if (isOwnWrite || change.kind === 'listed') return;
      const resource =
        change.kind === 'removed'
          ? change.before
          : change.kind === 'malformed'
            ? this.#store.get(change.key)
            : change.after;
      if (resource === undefined) return;
      const { namespace, controller } = resource.metadata;
      onForeignChange(objectKey({ namespace, name: resource.spec.realServerName }));
      if (controller !== undefined && controller.name !== resource.spec.realServerName)
        onForeignChange(objectKey({ namespace, name: controller.name }));
    });
  }

  slicesOf(realServer: {
    readonly namespace: string;
    readonly name: string;
    readonly uid: string;
  }): OwnedSlices {
    const keys = new Set<ObjectKey>();
    for (const resource of [
      ...this.#store.byIndex('realServer', objectKey(realServer)),
      ...this.#store.byIndex('owner', realServer.uid),
    ]) {
      keys.add(objectKey(resource.metadata));
    }
    for (const [key, owner] of this.#ownersOfUnstored) if (owner === realServer.uid) keys.add(key);
    const slices = [...keys].toSorted().flatMap((key) => this.get(key) ?? []);
    const isOwn = ({ resource }: StoredSlice): boolean =>
      resource.metadata.controller?.uid === realServer.uid;
    return { ownedSlices: slices.filter(isOwn), orphans: slices.filter((slice) => !isOwn(slice)) };
  }

  /** Slices that name a RealServer that does not exist. */
  slicesByRealServerKey(realServerKey: ObjectKey): readonly StoredSlice[] {
    return this.#store
      .byIndex('realServer', realServerKey)
      .flatMap(({ metadata }) => this.get(objectKey(metadata)) ?? []);
  }

  get(key: ObjectKey): StoredSlice | undefined {
    const entry = this.#store.entry(key);
    const problem = this.#store.malformed.get(key);
    const stored: StoredSlice | undefined = entry && {
      resource: entry.object,
      uid: entry.uid,
      resourceVersion: problem?.resourceVersion ?? entry.resourceVersion,
      isUnreadable: problem !== undefined,
    };
    const write = this.#writes.get(key);
    if (write === undefined) return stored;
    if (write.kind === 'deleted') return stored?.uid === write.uid ? undefined : stored;
    return stored === undefined || isOlderVersion(stored.resourceVersion, write.slice.resourceVersion)
      ? write.slice
      : stored;
  }

  /** Records the response to a write, or to a read that follows one. */
  recordWritten(slice: StoredSlice): void {
    const key = objectKey(slice.resource.metadata);
    const stored = this.#store.entry(key);
    if (stored?.uid === slice.uid && !isOlderVersion(stored.resourceVersion, slice.resourceVersion)) {
      return this.#forget(key);
    }
    this.#writes.set(key, { kind: 'written', slice });
    const owner = slice.resource.metadata.controller?.uid;
    if (owner !== undefined && stored?.uid !== slice.uid) this.#ownersOfUnstored.set(key, owner);
  }

  recordDeleted(key: ObjectKey, uid: string): void {
    this.#ownersOfUnstored.delete(key);
    if (this.#store.entry(key)?.uid === uid) this.#writes.set(key, { kind: 'deleted', uid });
    else this.#writes.delete(key);
  }

  /** Drops the writes that the store has received. @returns whether the change was our own. */
  #dropArrivedWrites(change: StoreChange<RealServerSliceResource>): boolean {
    if (change.kind === 'listed') {
      // If the list lacks a slice that we created before it, the slice was deleted and no event will follow.
      for (const [key, write] of this.#writes) {
        const isKnown = this.#store.entry(key) !== undefined;
        if (!isKnown && write.kind === 'written') {
          if (!isOlderVersion(change.resourceVersion, write.slice.resourceVersion)) this.#forget(key);
        }
      }
      return false;
    }
    const { key } = change;
    const write = this.#writes.get(key);
    if (write === undefined) return false;
    if (change.kind === 'removed') {
      const uid = change.before.metadata.uid;
      const isOwnDeletion = write.kind === 'deleted' && write.uid === uid;
      if (isOwnDeletion || (write.kind === 'written' && write.slice.uid === uid)) this.#forget(key);
      return isOwnDeletion;
    }
    const stored = this.#store.malformed.get(key) ?? this.#store.entry(key);
    if (stored === undefined || write.kind === 'deleted') return false;
    if (stored.uid === write.slice.uid) this.#ownersOfUnstored.delete(key);
    if (isOlderVersion(stored.resourceVersion, write.slice.resourceVersion)) return true;
    this.#forget(key);
    return stored.uid === write.slice.uid && stored.resourceVersion === write.slice.resourceVersion;
  }

  #forget(key: ObjectKey): void {
    this.#writes.delete(key);
    this.#ownersOfUnstored.delete(key);
  }
}

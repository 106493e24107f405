import { apiVersion, type RealServerSliceSpec } from '#api';
import { objectKey, type Logger } from '#base';
import { parserOf, realServerSliceType, realServerType } from '#cluster';
import { isKubeError, type KubeClient, type KubeObject } from '#kube';
import type { SliceView } from './slice-view.ts';
import {
  isSameSliceSpec,
  labelsOf,
  planSliceWrites,
  type SliceEntry,
  type SliceOwner,
  type SliceWrite,
  type StoredSlice,
} from './slice-writes.ts';

export interface SliceWriterOptions {
  /** A fenced client: writes fail when this process does not lead. */
  readonly client: KubeClient;
  readonly fieldManager: string;
  readonly logger: Logger;
}

/** The limit on retries after conflicts with other clients. Each retry rereads the slice. */
const maxConflicts = 5;

/**
 * Writes the slices of RealServers to the API server, and records the results in the `SliceView`, so that the next
 * reconcile sees them before the watch delivers them.
 */
export class SliceWriter {
  readonly #options: SliceWriterOptions;
  readonly #slices: SliceView;

  constructor(options: SliceWriterOptions, slices: SliceView) {
    this.#options = options;
    this.#slices = slices;
  }

  /**
   * Makes the slices of a RealServer contain the given endpoints. After a conflict with another client it compares again.
   * @param entriesFor the endpoints, from the stored slices of the RealServer
   */
  async write(
    owner: SliceOwner,
    entriesFor: (ownSlices: readonly StoredSlice[]) => readonly SliceEntry[],
    signal: AbortSignal,
  ): Promise<void> {
    for (let conflicts = 0; ; conflicts++) {
      // `orphans` name this RealServer, but belong to an older one with the same name, or were created by another
      // client.
      const { ownedSlices, orphans } = this.#slices.slicesOf(owner);
      const writes = planSliceWrites({ owner, ownedSlices, orphans, entries: entriesFor(ownedSlices) });
      const conflicting = await this.#perform(owner, writes, signal);
      if (conflicting === undefined) return;
      if (conflicts === maxConflicts) throw conflicting.error;
      await this.#readAgain(owner.namespace, conflicting.write, signal);
    }
  }

  /** @returns the first write that hit a version conflict, or undefined if all succeeded */
  async #perform(
    owner: SliceOwner,
    writes: readonly SliceWrite[],
    signal: AbortSignal,
  ): Promise<{ readonly write: SliceWrite; readonly error: unknown } | undefined> {
    for (const write of writes) {
      signal.throwIfAborted();
      try {
        if (write.kind === 'apply') await this.#apply(owner, write, signal);
        else await this.delete(owner.namespace, write);
      } catch (error) {
        if (!isKubeError(error, 'LVS_KUBE_CONFLICT')) throw error;
        return { write, error };
      }
    }
    return undefined;
  }

  async #apply(
    owner: SliceOwner,
    { name, spec, replaces }: Extract<SliceWrite, { readonly kind: 'apply' }>,
    signal: AbortSignal,
  ): Promise<void> {
    const { client, fieldManager } = this.#options;
    const object: KubeObject = {
      apiVersion,
      kind: realServerSliceType.kind,
      metadata: {
        name,
        namespace: owner.namespace,
        // The write fails if the slice was changed or deleted meanwhile.
        ...(replaces && { uid: replaces.uid, resourceVersion: replaces.resourceVersion }),
        labels: labelsOf(owner),
        ownerReferences: [
          { apiVersion, kind: realServerType.kind, name: owner.name, uid: owner.uid, controller: true },
        ],
      },
      spec,
    };
    const written = await client.apply(realServerSliceType, object, { fieldManager, signal });
    const stored = this.#record(written);
    if (stored !== undefined && !isSameSliceSpec(stored.resource.spec, spec)) {
      await this.#restoreSpec(written, spec, signal);
    }
  }

  /** An apply keeps list entries that another client added, so they are removed by an update. */
  async #restoreSpec(written: KubeObject, spec: RealServerSliceSpec, signal: AbortSignal): Promise<void> {
    const { client, logger } = this.#options;
    logger.warn('another client changed a RealServerSlice; the controller restores it', {
      slice: objectKey(written.metadata),
    });
    this.#record(await client.update(realServerSliceType, { ...written, spec }, { signal }));
  }

  /** Deletes a slice, unless another client has created it again. */
  async delete(
    namespace: string,
    { name, uid }: { readonly name: string; readonly uid: string },
  ): Promise<void> {
    await this.#options.client.deleteIfExists(realServerSliceType, { namespace, name }, uid);
    this.#slices.recordDeleted(objectKey({ namespace, name }), uid);
  }

  async #readAgain(namespace: string, write: SliceWrite, signal: AbortSignal): Promise<void> {
    const { name } = write;
    try {
      const current = await this.#options.client.get(realServerSliceType, { namespace, name }, { signal });
      this.#record(current);
    } catch (error) {
      if (!isKubeError(error, 'LVS_KUBE_NOT_FOUND')) throw error;
      const uid = write.kind === 'delete' ? write.uid : write.replaces?.uid;
      if (uid !== undefined) this.#slices.recordDeleted(objectKey({ namespace, name }), uid);
    }
  }

  /** @returns undefined if the API server's response cannot be parsed; the watch will deliver the object */
  #record(object: KubeObject): StoredSlice | undefined {
    const { uid, resourceVersion } = object.metadata;
    if (uid === undefined || resourceVersion === undefined) return undefined;
    try {
      const slice = { resource: parseSlice(object), uid, resourceVersion, isUnreadable: false };
      this.#slices.recordWritten(slice);
      return slice;
    } catch {
      return undefined;
    }
  }
}

const parseSlice = parserOf('RealServerSlice');

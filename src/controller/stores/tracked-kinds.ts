import type { AddressPoolResource } from '#api';
import { canGetClients, type EndpointSliceRecord, type WatchedKind } from '#cluster';
import type { ResourceType, TrackedReads, TrackedStore } from '#kube';
import type { ControllerKinds } from './controller-stores.ts';

/** A watched kind whose store tracks reads. */
export interface TrackedKind<T, IndexName extends string = never> {
  readonly type: ResourceType;
  readonly store: TrackedStore<T, IndexName>;
  /** Whether the API server lacks the kind, because its CRD is not installed. */
  readonly isAbsent: boolean;
  /**
   * Whether the kind has been listed, so that an empty store means that there are no objects. A change of this value
   * enqueues nothing, so retry until it is true.
   */
  readonly isListed: boolean;
}

type Tracked<Kind> =
  Kind extends WatchedKind<infer T, infer IndexName> ? TrackedKind<T, IndexName> : undefined;

/**
 * The kinds as a reconciler gets them. Its reads are tracked: when an object that it has read changes, the reconcile is
 * enqueued again.
 */
export type TrackedKinds = { readonly [Name in keyof ControllerKinds]: Tracked<ControllerKinds[Name]> };

export function trackKinds(kinds: ControllerKinds, reads: TrackedReads): TrackedKinds {
  const track = (kind: WatchedKind<object>): TrackedKind<object> => {
    const isAbsent = reads.trackValue(() => kind.isAbsent);
    return {
      store: reads.track(kind.store),
      get type() {
        return kind.type;
      },
      get isAbsent() {
        return isAbsent();
      },
      get isListed() {
        return kind.isAbsent || kind.store.state.kind === 'synced';
      },
    };
  };
  const all = Object.entries(kinds) as [string, WatchedKind<object>][];
  return Object.fromEntries(all.map(([name, kind]) => [name, track(kind)])) as unknown as TrackedKinds;
}

/**
 * Returns an AddressPool without its status, which changes with every Service. A reconcile that reads only this part is
 * not woken by those changes.
 */
export function poolWithoutStatus({ metadata: { name }, spec }: AddressPoolResource) {
  return { name, spec };
}

/**
 * Returns the part of an EndpointSlice that Services and Gateways depend on. Pods change constantly, but it matters
 * only whether any of them serves. `followsService` means that Kubernetes manages the slice from the Service's
 * selector.
 */
export function endpointSliceSummary({ addressType, ports, followsService, endpoints }: EndpointSliceRecord) {
  return { addressType, ports, followsService, isServing: endpoints.some(canGetClients) };
}

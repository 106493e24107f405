import type { AddressPoolResource } from '#api';
import { canRespond, type EndpointSliceRecord, type WatchedKind } from '#cluster';
import type { ResourceType, TrackedReads, TrackedStore } from '#kube';
import type { ControllerKinds } from './controller-stores.ts';

export interface TrackedKind<T, I extends string = never> {
  readonly type: ResourceType;
  readonly store: TrackedStore<T, I>;
  readonly isAbsent: boolean;
  /** Whether an empty store means that there are no objects. It is not tracked, so retry until it is true. */
  readonly isListed: boolean;
}

type Tracked<Kind> = Kind extends WatchedKind<infer T, infer I> ? TrackedKind<T, I> : undefined;

/** The kinds as a reconciler gets them: whatever it reads enqueues it again when that changes. */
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

/** An AddressPool without its status, which changes with every Service. */
export function poolOutline({ metadata: { name }, spec }: AddressPoolResource) {
  return { name, spec };
}

/** The part of an EndpointSlice for Services and Gateways. Pods change constantly, but only the first and last matter. */
export function sliceOutline({ addressType, ports, followsService, endpoints }: EndpointSliceRecord) {
  return { addressType, ports, followsService, isServing: endpoints.some(canRespond) };
}

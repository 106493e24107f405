import { unreachable } from '#base';
import { isKubeError } from './kube-error.ts';

/**
 * The state of a watcher. It lists first, then watches from the list's version. A watch that ends, fails or goes silent
 * resumes from its last version. Only an expired version, a lost event or a list that must be confirmed causes another
 * list.
 *
 *   listing ── listed ──► watching ──► watching ──► …
 *      ▲                     │
 *      └─ expired, lost, ────┘
 *         unconfirmed
 */
export type WatcherState = ListingState | { readonly kind: 'watching'; readonly resourceVersion: string };

export interface ListingState {
  readonly kind: 'listing';
  /** False after two continue tokens have expired, because the cluster changes too fast for pages. */
  readonly isPaged: boolean;
  readonly expiredTokens: number;
  /** Number of consecutive lists that were older than the known objects. */
  readonly staleLists: number;
}

/** The result of one list or one watch. */
export type WatcherOutcome =
  | { readonly kind: 'listed'; readonly resourceVersion: string }
  | { readonly kind: 'token-expired' }
  /** The list is older than the known objects, because this API server is behind. It was not applied. */
  | { readonly kind: 'stale-list' }
  /**
   * The watch has ended without an error. `resourceVersion` is that of the last event, from which the next watch
   * continues. `hasEndedAtOnce`: it ended right after its start, without an event.
   */
  | { readonly kind: 'ended'; readonly resourceVersion: string; readonly hasEndedAtOnce: boolean }
  /** A list lacked most objects, so their removal is held back. A second list must confirm it, not before `afterMs`. */
  | { readonly kind: 'unconfirmed'; readonly afterMs: number }
  /** An event could not be read, so the store may lack a change. */
  | { readonly kind: 'lost' }
  | { readonly kind: 'failed'; readonly error: unknown; readonly resourceVersion?: string };

export interface WatcherStep {
  readonly next: WatcherState;
  /** Whether to wait for the backoff first. */
  readonly isDelayed: boolean;
}

export const initialWatcherState: ListingState = {
  kind: 'listing',
  isPaged: true,
  expiredTokens: 0,
  staleLists: 0,
};

/**
 * After this many stale lists in a row, with backoff between them, the watcher assumes that etcd was restored from a
 * backup, and accepts the older state.
 */
export const maxStaleLists = 6;

export function nextWatcherStep(state: WatcherState, outcome: WatcherOutcome): WatcherStep {
  switch (outcome.kind) {
    case 'listed':
      return { next: { kind: 'watching', resourceVersion: outcome.resourceVersion }, isDelayed: false };
    case 'token-expired':
      return afterExpiredToken(state);
    case 'stale-list': {
      const staleLists = state.kind === 'listing' ? state.staleLists + 1 : 1;
      return { next: { ...initialWatcherState, staleLists }, isDelayed: true };
    }
    case 'ended':
      return {
        next: { kind: 'watching', resourceVersion: outcome.resourceVersion },
        isDelayed: outcome.hasEndedAtOnce,
      };
    case 'unconfirmed':
    case 'lost':
      return { next: initialWatcherState, isDelayed: true };
    case 'failed':
      return afterFailure(state, outcome);
    default:
      return unreachable(outcome);
  }
}

function afterExpiredToken(state: WatcherState): WatcherStep {
  if (state.kind === 'watching') return { next: initialWatcherState, isDelayed: true };
  const expiredTokens = state.expiredTokens + 1;
  return { next: { ...state, expiredTokens, isPaged: expiredTokens < 2 }, isDelayed: expiredTokens > 2 };
}

function afterFailure(
  state: WatcherState,
  { error, resourceVersion }: Extract<WatcherOutcome, { kind: 'failed' }>,
): WatcherStep {
  if (state.kind === 'listing') return { next: state, isDelayed: true };
  // If the version has expired or the server rejects it (400, 422), the watch cannot resume from it.
  const cannotResume = isKubeError(error, 'LVS_KUBE_EXPIRED') || isKubeError(error, 'LVS_KUBE_REFUSED');
  return {
    next: cannotResume
      ? initialWatcherState
      : { kind: 'watching', resourceVersion: resourceVersion ?? state.resourceVersion },
    isDelayed: true,
  };
}

import { apiGroup } from '#api';
import { LvsError, type ErrorCode, type Logger } from '#base';
import { watchKind, type ClusterConnection, type WatchedKind } from '#cluster';
import type { KubeObject, ListOptions, MalformedObject, ResourceType } from '#kube';
import type { MissingData } from '#overview';

/** The objects of one kind, as far as they can be read. */
export interface Listing<T> {
  readonly type: ResourceType;
  readonly namespace: string | undefined;
  /** False if no list has succeeded, so that `items` proves nothing. */
  readonly isListed: boolean;
  readonly items: readonly T[];
  readonly malformed: readonly MalformedObject[];
  /** Why the objects are unknown or stale. */
  readonly failure?: Failure | undefined;
}

interface Failure {
  /** `Absent`: the cluster lacks the kind. */
  readonly kind: 'Forbidden' | 'Absent' | 'Unreadable';
  readonly code: ErrorCode | undefined;
  readonly message: string;
}

const ignore = (): void => {};
/** The watches log nothing, because the overview itself reports their failures. */
const noLog: Logger = { debug: ignore, info: ignore, warn: ignore, error: ignore, child: () => noLog };

/** Starts a watch when a kind is first read, and serves later reads from the store of that watch. */
export class Watches {
  readonly #connection: ClusterConnection;
  readonly #closed = Promise.withResolvers<void>();
  #isClosed = false;
  readonly #open = new Map<string, { readonly kind: WatchedKind<unknown>; readonly listed: Promise<void> }>();

  constructor(connection: ClusterConnection) {
    this.#connection = connection;
  }

  /** Waits only for the first list or its failure. A type must always come with the same parser. Never rejects. */
  async read<T>(
    type: ResourceType,
    parse: (object: KubeObject) => T,
    options: ListOptions = {},
  ): Promise<Listing<T>> {
    const key = JSON.stringify([type.kind, options]);
    const watch = this.#open.get(key) ?? this.#start(type, parse, options);
    this.#open.set(key, watch);
    await watch.listed;
    const { store, health } = watch.kind;
    const failure = health.kind === 'degraded' ? failureOf(health.code, health.error) : undefined;
    // A user who may list but not watch gets a new list for the next reading.
    const isPolled = failure?.message.includes(' cannot watch resource ') === true;
    if (isPolled) watch.kind.restart();
    return {
      type,
      namespace: options.namespace,
      isListed: store.state.kind === 'synced',
      items: [...store.values()] as T[],
      malformed: [...store.malformed.values()],
      failure: isPolled || failure?.code === 'LVS_KUBE_EXPIRED' ? undefined : failure,
    };
  }

  #start(type: ResourceType, parse: (object: KubeObject) => unknown, options: ListOptions) {
    const { promise: listed, resolve } = Promise.withResolvers<void>();
    const connection = this.#connection;
    const kind = watchKind({ ...options, connection, type, parse, logger: noLog, onHealth: () => resolve() });
    if (!this.#isClosed) kind.start();
    return { kind, listed: Promise.race([listed, this.#closed.promise]) };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#closed.resolve();
    await Promise.all([...this.#open.values()].map(({ kind }) => kind.stop()));
  }
}

function failureOf(code: ErrorCode | undefined, message: string): Failure {
  if (code === 'LVS_KUBE_DENIED' && message.includes(' is forbidden'))
    return { kind: 'Forbidden', code, message };
  return { kind: code === 'LVS_KUBE_NOT_FOUND' ? 'Absent' : 'Unreadable', code, message };
}

/**
 * Returns the gap (a note on what the overview lacks) for a listing that has failed. A missing CRD is a gap only if it
 * is one of ours, because the kinds of other projects are optional.
 */
export function listMissingData(
  { type, namespace, isListed, failure }: Listing<unknown>,
  subject = pluralOf(type),
): readonly MissingData[] {
  if (failure === undefined) return [];
  if (failure.kind === 'Absent') {
    const message = `The cluster lacks the CRD ${type.plural}.${type.group}. Apply the CRDs of your release.`;
    return type.group === apiGroup ? [{ subject, reason: 'Unreadable', message }] : [];
  }
  if (failure.kind === 'Unreadable') {
    const effect = isListed ? 'may be out of date' : 'cannot be read';
    return [{ subject, reason: 'Unreadable', message: `${pluralOf(type)} ${effect}: ${failure.message}` }];
  }
  const resource = type.group === '' ? type.plural : `${type.plural}.${type.group}`;
  return [forbiddenGap(subject, { verb: 'list', resource, namespace }, type.isNamespaced)];
}

/**
 * If a gap asks for a permission in all namespaces, adds the hint that the namespace of the controller or the directors
 * is enough.
 */
export function withNamespaceHint(gap: MissingData, owner: 'controller' | 'director'): MissingData {
  if (gap.permission === undefined || gap.permission.namespace !== undefined) return gap;
  return { ...gap, message: `${gap.message} That of the ${owner}s is enough: see --${owner}-namespace.` };
}

export function forbiddenGap(
  subject: string,
  permission: NonNullable<MissingData['permission']>,
  isNamespaced = true,
): MissingData {
  const { verb, resource, namespace } = permission;
  const where =
    namespace === undefined ? (isNamespaced ? ' in all namespaces' : '') : ` in namespace ${namespace}`;
  return { subject, reason: 'Forbidden', message: `You may not ${verb} ${resource}${where}.`, permission };
}

/** @returns the error for a listing without which nothing can be shown */
export function errorOfListing(listing: Listing<unknown>): LvsError {
  const message =
    listMissingData(listing)[0]?.message ?? listing.failure?.message ?? 'The reading was cancelled.';
  const hint = listing.failure?.kind === 'Forbidden' ? { hint: 'Choose a namespace of yours with -n.' } : {};
  return new LvsError(listing.failure?.code ?? 'LVS_KUBE_UNREACHABLE', message, hint);
}

function pluralOf({ kind }: ResourceType): string {
  return kind.endsWith('s') ? `${kind}es` : `${kind}s`;
}

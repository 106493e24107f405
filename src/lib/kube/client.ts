import { isRecord, type ObjectName } from '#base';
import { isKubeError, kubeMalformed } from './kube-error.ts';
import { resourcePath, type KubeObject, type ResourceType } from './kube-object.ts';
import type { KubeRequest, KubeTransport } from './transport.ts';

export interface ListOptions {
  readonly namespace?: string | undefined;
  readonly labelSelector?: string | undefined;
  readonly fieldSelector?: string | undefined;
}

export interface ListPage {
  readonly resourceVersion: string;
  /** Undefined on the last page. */
  readonly continueToken: string | undefined;
  /** The objects as received, not checked yet. */
  readonly items: readonly unknown[];
}

/**
 * With `usesLeaseConnection`, a request uses the connection that is reserved for the Lease, so that it never waits
 * behind others.
 */
export type CallOptions = Pick<KubeRequest, 'timeoutMs' | 'signal' | 'usesLeaseConnection'>;

export interface ApplyOptions extends CallOptions {
  readonly fieldManager: string;
  /** Whether to take over fields that other managers have set. If not, these are a conflict. @default true */
  readonly isForced?: boolean;
  readonly subresource?: 'status';
}

/**
 * Sends requests for objects of any kind. Failures are KubeErrors. Nothing is retried here, because the work queue
 * decides that.
 */
export class KubeClient {
  readonly transport: KubeTransport;

  constructor(transport: KubeTransport) {
    this.transport = transport;
  }

  async get(type: ResourceType, name: ObjectName, options: CallOptions = {}): Promise<KubeObject> {
    const path = resourcePath(type, name);
    return asObject(`GET ${path}`, await this.transport.request({ method: 'GET', path, ...options }));
  }

  /** @throws KubeError LVS_KUBE_CONFLICT when it exists. */
  async create(type: ResourceType, object: KubeObject, options: CallOptions = {}): Promise<KubeObject> {
    const path = resourcePath(type, { namespace: object.metadata.namespace });
    const response = await this.transport.request({ method: 'POST', path, body: object, ...options });
    return asObject(`POST ${path}`, response);
  }

  /** @throws KubeError LVS_KUBE_CONFLICT unless `metadata.resourceVersion` is the newest. */
  async update(type: ResourceType, object: KubeObject, options: CallOptions = {}): Promise<KubeObject> {
    const path = resourcePath(type, object.metadata);
    const response = await this.transport.request({ method: 'PUT', path, body: object, ...options });
    return asObject(`PUT ${path}`, response);
  }

  /**
   * Sends a merge patch: a list replaces the old one, and null removes a field. If the patch has
   * `metadata.resourceVersion`, it conflicts as `update` does.
   */
  async mergePatch(
    type: ResourceType,
    name: ObjectName,
    patch: unknown,
    options: CallOptions & Partial<Pick<ApplyOptions, 'fieldManager' | 'subresource'>> = {},
  ): Promise<KubeObject> {
    const { fieldManager, subresource, ...call } = options;
    const path = resourcePath(type, { ...name, ...(subresource && { subresource }) });
    const contentType = 'application/merge-patch+json';
    return asObject(
      `PATCH ${path}`,
      await this.transport.request({
        method: 'PATCH',
        path,
        ...(fieldManager && { query: { fieldManager } }),
        body: patch,
        contentType,
        ...call,
      }),
    );
  }

  /**
   * Server-side apply: creates or changes the object so that it has these fields, and removes fields that this
   * manager applied before and does not name any more.
   * @throws KubeError LVS_KUBE_CONFLICT for fields of other managers, unless it takes them over.
   */
  async apply(type: ResourceType, object: KubeObject, options: ApplyOptions): Promise<KubeObject> {
    const { fieldManager, isForced = true, subresource, ...call } = options;
    const path = resourcePath(type, { ...object.metadata, ...(subresource && { subresource }) });
    const response = await this.transport.request({
      method: 'PATCH',
      path,
      query: { fieldManager, force: String(isForced), fieldValidation: 'Strict' },
      body: object,
      contentType: 'application/apply-patch+yaml',
      ...call,
    });
    return asObject(`PATCH ${path}`, response);
  }

  /** Deletes the object with this uid. A new object with the same name stays. */
  async delete(type: ResourceType, name: ObjectName, uid: string): Promise<void> {
    await this.transport.request({
      method: 'DELETE',
      path: resourcePath(type, name),
      body: {
        apiVersion: 'v1',
        kind: 'DeleteOptions',
        preconditions: { uid },
        propagationPolicy: 'Background',
      },
    });
  }

  /** Like `delete`, but the object may be gone already, or have been created again with another uid. */
  async deleteIfExists(type: ResourceType, name: ObjectName, uid: string): Promise<void> {
    await this.delete(type, name, uid).catch((error: unknown) => {
      if (!isKubeError(error, 'LVS_KUBE_NOT_FOUND') && !isKubeError(error, 'LVS_KUBE_CONFLICT')) throw error;
    });
  }

  async listPage(
    type: ResourceType,
    options: ListOptions,
    page: {
      readonly limit?: number;
      readonly continueToken?: string | undefined;
      readonly signal?: AbortSignal;
    },
  ): Promise<ListPage> {
    const path = resourcePath(type, { namespace: options.namespace });
    const query = {
      ...selectorQuery(options),
      ...(page.limit === undefined ? {} : { limit: String(page.limit) }),
      ...(page.continueToken === undefined ? {} : { continue: page.continueToken }),
    };
    const response = await this.transport.request({
      method: 'GET',
      path,
      query,
      ...(page.signal && { signal: page.signal }),
    });
    return readPage(`GET ${path}`, response);
  }

  /** Opens a watch that begins after this version, and returns its byte stream. */
  watch(
    type: ResourceType,
    options: ListOptions,
    from: { readonly resourceVersion: string; readonly timeoutSeconds: number; readonly signal: AbortSignal },
  ): Promise<AsyncIterable<Uint8Array>> {
    return this.transport.stream({
      path: resourcePath(type, { namespace: options.namespace }),
      query: {
        ...selectorQuery(options),
        watch: 'true',
        allowWatchBookmarks: 'true',
        resourceVersion: from.resourceVersion,
        timeoutSeconds: String(from.timeoutSeconds),
      },
      signal: from.signal,
    });
  }
}

function selectorQuery({ labelSelector, fieldSelector }: ListOptions): Record<string, string> {
  return { ...(labelSelector && { labelSelector }), ...(fieldSelector && { fieldSelector }) };
}

/** Validates a list response. One without items or version is rejected rather than treated as empty. */
function readPage(operation: string, response: unknown): ListPage {
  const metadata = isRecord(response) ? response['metadata'] : undefined;
  const items = isRecord(response) ? response['items'] : undefined;
  const version = isRecord(metadata) ? metadata['resourceVersion'] : undefined;
  if (!isRecord(metadata) || typeof version !== 'string' || version === '')
    throw kubeMalformed(operation, 'the list has no resourceVersion');
  // Go writes a nil slice as null.
  if (!Array.isArray(items) && items !== null) throw kubeMalformed(operation, 'the list has no items');
  const token = metadata['continue'];
  return {
    resourceVersion: version,
    continueToken: typeof token === 'string' && token !== '' ? token : undefined,
    items: items ?? [],
  };
}

function asObject(operation: string, response: unknown): KubeObject {
  if (
    !isRecord(response) ||
    !isRecord(response['metadata']) ||
    typeof response['metadata']['name'] !== 'string'
  )
    throw kubeMalformed(operation, 'the response is not an object');
  return { ...response, metadata: { ...response['metadata'], name: response['metadata']['name'] } };
}

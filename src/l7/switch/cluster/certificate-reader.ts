import { isDeepStrictEqual } from 'node:util';
import { parseObjectKey } from '#base';
import { lastGoodSentence, describeMissing, type ClusterConnection } from '#cluster';
import { isKubeError, type KubeObject, type ResourceType } from '#kube';

/** A kind of object with certificates. */
export interface CertificateKind<Content> {
  readonly type: ResourceType;
  /** Returns the certificates of an object, or the reason why it has none. */
  readonly parse: (object: KubeObject) => Content | string;
  /** Whether the last good content stays in use after a bad edit. */
  readonly keepsLast: boolean;
}

export interface CertificateReaderOptions<Content> {
  readonly kind: CertificateKind<Content>;
  readonly connection: Pick<ClusterConnection, 'client' | 'timers' | 'random'>;
  /** Returns what an earlier process served, for an object that is unusable at its first read. */
  readonly recall?: (key: string) => Content | undefined;
  /** Called when a certificate is added, changed or removed, or when its problem changes. */
  readonly onChange: () => void;
}

interface Held<Content> {
  content: Content | undefined;
  /** Why the object cannot be used. Empty if it is usable, and undefined until that is known. */
  problem: string | undefined;
  /** Whether the object was missing at the last read. */
  isMissing: boolean;
  cancel: () => void;
}

const askTimeoutMs = 5000;
/** A renewed certificate is in use after at most this time. */
const refreshMs = 30_000;
/** An object with a problem is reread sooner, so that a new permission or a new Secret takes effect quickly. */
const retryMs = 5000;
/**
 * The refresh interval is at least this long per object, so that thousands of Secrets do not overload the API server.
 */
const paceMs = 50;

/**
 * Reads the Secrets of Gateways and Ingresses, or the ConfigMaps of BackendTLSPolicies. It gets each by name, without
 * list or watch, so that a namespace has to grant only `get`. Keys stay in the memory of this process and of HAProxy.
 * An object that is briefly deleted stays in use, but one that we may no longer read does not.
 */
export class CertificateReader<Content extends object> {
  readonly #options: CertificateReaderOptions<Content>;
  readonly #objects = new Map<string, Held<Content>>();
  #isClosed = false;

  constructor(options: CertificateReaderOptions<Content>) {
    this.#options = options;
  }

  /** @param keys all objects that are in use, as `namespace/name` */
  want(keys: ReadonlySet<string>): void {
    for (const [key, { cancel }] of this.#objects)
      if (!keys.has(key)) {
        cancel();
        this.#objects.delete(key);
      }
    for (const key of keys) {
      if (this.#objects.has(key)) continue;
      const held: Held<Content> = {
        content: undefined,
        problem: undefined,
        isMissing: false,
        cancel: () => {},
      };
      this.#objects.set(key, held);
      this.#schedule(key, held, 0);
    }
  }

  get(key: string): Content | undefined {
    return this.#objects.get(key)?.content;
  }

  /** Returns an empty string if the object is usable, and undefined until that is known. */
  problemOf(key: string): string | undefined {
    return this.#objects.get(key)?.problem;
  }

  /** Why each object cannot be used. The text is empty for usable objects. */
  get problems(): ReadonlyMap<string, string> {
    return new Map(
      [...this.#objects].flatMap(([key, { problem }]) => (problem === undefined ? [] : [[key, problem]])),
    );
  }

  /** Whether the API server has responded for every object. */
  get isComplete(): boolean {
    return [...this.#objects.values()].every(({ problem }) => problem !== undefined);
  }

  close(): void {
    this.#isClosed = true;
    this.want(new Set());
  }

  #schedule(key: string, held: Held<Content>, delayMs: number): void {
    if (this.#isClosed || this.#objects.get(key) !== held) return;
    const { timers, random } = this.#options.connection;
    const jitter = 0.9 + random() / 5;
    held.cancel = timers.after(delayMs * jitter, () => void this.#read(key, held));
  }

  async #read(key: string, held: Held<Content>): Promise<void> {
    const { connection, kind, recall, onChange } = this.#options;
    const before = { ...held };
    const name = `${kind.type.kind} ${key}`;
    try {
      const object = await connection.client.get(kind.type, parseObjectKey(key), { timeoutMs: askTimeoutMs });
      const parsed = kind.parse(object);
      if (typeof parsed === 'string' && held.problem === undefined) held.content = recall?.(key);
      take(held, parsed, { name, keepsLast: kind.keepsLast });
    } catch (error) {
      miss(held, { name, key }, error);
    }
    const isFine = held.problem === '' && !held.isMissing;
    this.#schedule(key, held, Math.max(isFine ? refreshMs : retryMs, this.#objects.size * paceMs));
    const hasChanged = !isDeepStrictEqual(held.content, before.content) || held.problem !== before.problem;
    if (hasChanged && this.#objects.get(key) === held) onChange();
  }
}

function take<Content>(
  held: Held<Content>,
  parsed: Content | string,
  { name, keepsLast }: { readonly name: string; readonly keepsLast: boolean },
): void {
  held.isMissing = false;
  if (typeof parsed !== 'string') {
    held.content = parsed;
    held.problem = '';
    return;
  }
  if (!keepsLast) held.content = undefined;
  const last = held.content === undefined ? '' : ` ${lastGoodSentence}`;
  held.problem = `${name}: ${parsed}.${last}`;
}

function miss(
  held: Held<unknown>,
  { name, key }: { readonly name: string; readonly key: string },
  error: unknown,
): void {
  if (!isKubeError(error)) throw error;
  if (error.code === 'LVS_KUBE_DENIED') {
    held.content = undefined;
    held.problem = `The L7 switches may not read ${name}. ${adviseRight(key, error.answer)}`;
  } else if (error.code === 'LVS_KUBE_NOT_FOUND') {
    // Some tools replace an object by deleting it first.
    if (held.content === undefined || held.isMissing) {
      held.content = undefined;
      held.problem = describeMissing(name);
    }
    held.isMissing = true;
  } else if (error.status !== undefined) held.problem ??= `${name} cannot be read: ${error.answer}`;
}

/** @param answer the response of the API server, which names the ServiceAccount that was denied */
function adviseRight(key: string, answer: string): string {
  const account = /system:serviceaccount:([^:"]+:[^:"]+)/.exec(answer)?.[1] ?? 'NAMESPACE:ACCOUNT';
  const { namespace } = parseObjectKey(key);
  return (
    `Grant access: kubectl create rolebinding lvs-switch-certificates --namespace ${namespace} --clusterrole ` +
    `lvs-operator-certificates --serviceaccount ${account}`
  );
}

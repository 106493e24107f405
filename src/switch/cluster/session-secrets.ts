import { randomBytes } from 'node:crypto';
import type { Logger } from '../../base/index.ts';
import { fieldsOf, secretType } from '../../cluster/index.ts';
import type { ClusterConnection } from '../../cluster/index.ts';
import { isKubeError } from '../../kube/index.ts';
import type { KubeObject } from '../../kube/index.ts';
import { sessionKeyCount } from '../configuration/session-keys.ts';

export interface SessionSecretsOptions {
  readonly connection: Pick<ClusterConnection, 'client' | 'timers' | 'clock' | 'random'>;
  readonly logger: Logger;
  /** Of the switches. */
  readonly namespace: string;
  readonly onChange: () => void;
}

/** Empty when the chart makes it. */
export const sessionSecretName = 'lvs-switch-sessions';
const entry = 'secrets.json';
const askTimeoutMs = 5000;
const refreshMs = 600_000;
const retryMs = 30_000;
/** Whoever steals a secret can read what was recorded since it was made. */
const lifetimeMs = 12 * 3_600_000;

interface Stored {
  /** The oldest first. The last one is not used yet: all switches know it before the first of them needs it. */
  readonly secrets: readonly string[];
  readonly renewedMs: number;
}

/**
 * The secrets by which all switches resume the TLS sessions of each other. They are in a Secret of the namespace of the switches.
 * Whichever switch sees first that they are old adds another one, and forgets the oldest.
 */
export class SessionSecrets {
  readonly #options: SessionSecretsOptions;
  #secrets: readonly string[] = [];
  #isKnown = false;
  #isFailing = false;
  #isClosed = false;
  #cancel = (): void => {};

  constructor(options: SessionSecretsOptions) {
    this.#options = options;
  }

  /** Empty: there are none, so each switch only resumes its own sessions. */
  get secrets(): readonly string[] {
    return this.#secrets;
  }

  /** Whether the API server has answered. */
  get isKnown(): boolean {
    return this.#isKnown;
  }

  start(): void {
    void this.#refresh();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel();
  }

  async #refresh(): Promise<void> {
    const { connection, logger, onChange } = this.#options;
    const before = [this.#isKnown, ...this.#secrets].join();
    let delayMs = refreshMs;
    try {
      this.#secrets = await this.#read();
      this.#isKnown = true;
      this.#isFailing = false;
    } catch (error) {
      if (!isKubeError(error)) throw error;
      // Another switch was faster.
      if (error.code === 'LVS_KUBE_CONFLICT') delayMs = 0;
      else {
        delayMs = retryMs;
        this.#isKnown ||= error.status !== undefined;
        if (!this.#isFailing) logger.warn('switches do not resume the TLS sessions of each other', { error });
        this.#isFailing = true;
      }
    }
    if (this.#isClosed) return;
    const jitter = 0.9 + connection.random() / 5;
    this.#cancel = connection.timers.after(delayMs * jitter, () => void this.#refresh());
    if ([this.#isKnown, ...this.#secrets].join() !== before) onChange();
  }

  async #read(): Promise<readonly string[]> {
    const { connection, namespace } = this.#options;
    const { client, clock } = connection;
    const name = { namespace, name: sessionSecretName };
    const options = { timeoutMs: askTimeoutMs };
    const object = await client.get(secretType, name, options);
    const stored = parseStored(object);
    const nowMs = clock.wallMs();
    // A clock that was far ahead must not stop renewals for years.
    if (stored !== undefined && Math.abs(nowMs - stored.renewedMs) < lifetimeMs) return stored.secrets;
    const renewed = renew(stored, nowMs);
    const { resourceVersion } = object.metadata;
    const data = { [entry]: Buffer.from(JSON.stringify(renewed)).toString('base64') };
    await client.mergePatch(secretType, name, { metadata: { resourceVersion }, data }, options);
    return renewed.secrets;
  }
}

function renew(stored: Stored | undefined, nowMs: number): Stored {
  const make = () => randomBytes(32).toString('base64');
  const kept = stored?.secrets.slice(1) ?? [];
  const made = Array.from({ length: sessionKeyCount - kept.length }, make);
  return { secrets: [...kept, ...made], renewedMs: nowMs };
}

/** Undefined: it is new or damaged. */
function parseStored({ data }: KubeObject): Stored | undefined {
  const text = fieldsOf(data)[entry];
  if (typeof text !== 'string') return undefined;
  try {
    const { secrets, renewedMs } = fieldsOf(JSON.parse(Buffer.from(text, 'base64').toString()));
    const isWhole =
      Array.isArray(secrets) &&
      secrets.length === sessionKeyCount &&
      secrets.every((secret) => typeof secret === 'string' && secret.length > 40);
    return isWhole && typeof renewedMs === 'number' ? { secrets, renewedMs } : undefined;
  } catch {
    return undefined;
  }
}

import { randomBytes } from 'node:crypto';
import type { Logger } from '#base';
import { fieldsOf, secretType, textOf, type ClusterConnection } from '#cluster';
import { isKubeError } from '#kube';
import { checkSchema, decodeDocument, stored, warnUnusable, type StoredFormat } from '#runtime';
import { sessionKeyCount } from '../configuration/session-keys.ts';

export interface SessionSecretsOptions {
  readonly connection: Pick<ClusterConnection, 'client' | 'timers' | 'clock' | 'random'>;
  readonly logger: Logger;
  /** The namespace of the L7 switches. */
  readonly namespace: string;
  readonly onChange: () => void;
}

/** The chart creates this Secret empty. */
export const sessionSecretName = 'lvs-switch-sessions';
const secretsEntry = 'secrets.json';
const unreadableEntry = `${secretsEntry}.unreadable`;
const requestTimeoutMs = 5000;
const refreshMs = 600_000;
const retryMs = 30_000;
/** Secrets are rotated because a stolen one decrypts the traffic that was recorded since its creation. */
const lifetimeMs = 12 * 3_600_000;

interface StoredSecrets {
  /** Oldest first. The last secret is not used yet, so that all L7 switches know it before any of them needs it. */
  readonly secrets: readonly string[];
  readonly renewedMs: number;
}

const schema = stored.object<StoredSecrets>({
  secrets: stored.list(stored.textThat('a secret', (secret) => secret.length > 40)),
  renewedMs: stored.number,
});

export const sessionSecretsFormat: StoredFormat<StoredSecrets> = {
  version: 1,
  earlierVersions: [undefined],
  migrate(document) {
    if (checkSchema(schema, document).secrets.length === sessionKeyCount) return document;
    throw new Error(`it does not have ${sessionKeyCount} secrets`);
  },
  schema,
  fallback: 'Clients make a new TLS handshake.',
};

/**
 * The secrets with which L7 switches resume each other's TLS sessions. They are stored in a Secret in the namespace of
 * the L7 switches. The first one to see that they are due for rotation adds a new secret and drops the oldest.
 */
export class SessionSecrets {
  readonly #options: SessionSecretsOptions;
  #secrets: readonly string[] = [];
  #hasApiResponded = false;
  #isFailing = false;
  #isClosed = false;
  #cancel = (): void => {};

  constructor(options: SessionSecretsOptions) {
    this.#options = options;
  }

  /** If this is empty, each L7 switch resumes only its own sessions. */
  get secrets(): readonly string[] {
    return this.#secrets;
  }

  get hasApiResponded(): boolean {
    return this.#hasApiResponded;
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
    const before = [this.#hasApiResponded, ...this.#secrets].join();
    let delayMs = refreshMs;
    try {
      this.#secrets = await this.#read();
      this.#hasApiResponded = true;
      this.#isFailing = false;
    } catch (error) {
      if (!isKubeError(error)) throw error;
      // Another L7 switch has rotated the secrets first.
      if (error.code === 'LVS_KUBE_CONFLICT') delayMs = 0;
      else {
        delayMs = retryMs;
        this.#hasApiResponded ||= error.status !== undefined;
        if (!this.#isFailing) logger.warn("L7 switches cannot resume each other's TLS sessions", { error });
        this.#isFailing = true;
      }
    }
    if (this.#isClosed) return;
    const jitter = 0.9 + connection.random() / 5;
    this.#cancel = connection.timers.after(delayMs * jitter, () => void this.#refresh());
    if ([this.#hasApiResponded, ...this.#secrets].join() !== before) onChange();
  }

  async #read(): Promise<readonly string[]> {
    const { connection, namespace, logger } = this.#options;
    const { client, clock } = connection;
    const name = { namespace, name: sessionSecretName };
    const options = { timeoutMs: requestTimeoutMs };
    const object = await client.get(secretType, name, options);
    const encoded = textOf(fieldsOf(object.data)[secretsEntry]);
    const decoded =
      encoded === undefined
        ? undefined
        : decodeDocument(sessionSecretsFormat, Buffer.from(encoded, 'base64').toString());
    const storedSecrets = decoded?.ok === true ? decoded.value : undefined;
    if (decoded?.ok === false) {
      const problem = `${secretsEntry} in Secret ${namespace}/${sessionSecretName} ${decoded.reason}. ${sessionSecretsFormat.fallback}`;
      if (decoded.isNewer) {
        // The entry is from a newer release, whose L7 switches use it during a rolling upgrade, so it stays. This
        // switch stops using its old secrets, because nothing would renew them.
        warnUnusable(
          logger,
          `${problem} After a rollback, remove the entry so that L7 switches share sessions again.`,
        );
        return [];
      }
      warnUnusable(logger, `${problem} The entry is moved to ${unreadableEntry} until the next renewal.`);
    }
    const nowMs = clock.wallMs();
    // The distance counts in both directions, so that a time from a clock that was far ahead cannot stop renewals for
    // years.
    if (storedSecrets !== undefined && Math.abs(nowMs - storedSecrets.renewedMs) < lifetimeMs)
      return storedSecrets.secrets;
    const renewed = renew(storedSecrets, nowMs);
    const { resourceVersion } = object.metadata;
    const text = JSON.stringify({ schemaVersion: sessionSecretsFormat.version, ...renewed });
    // A damaged entry may contain secrets, which must not outlive their lifetime. Null removes it.
    const data = {
      [secretsEntry]: Buffer.from(text).toString('base64'),
      [unreadableEntry]: decoded?.ok === false ? encoded : null,
    };
    await client.mergePatch(secretType, name, { metadata: { resourceVersion }, data }, options);
    return renewed.secrets;
  }
}

function renew(previous: StoredSecrets | undefined, nowMs: number): StoredSecrets {
  const generateSecret = () => randomBytes(32).toString('base64');
  const kept = previous?.secrets.slice(1) ?? [];
  const generated = Array.from({ length: sessionKeyCount - kept.length }, generateSecret);
  return { secrets: [...kept, ...generated], renewedMs: nowMs };
}

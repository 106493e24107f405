import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { formatErrorForUser } from '#base';
import { fieldsOf, secretType, textOf, type ClusterConnection } from '#cluster';
import { isKubeError } from '#kube';
import { parseKeys, peersFolder, type KeyReading } from '#peers';
import { readText, saveFile } from '#runtime';

export interface SecretName {
  readonly namespace: string;
  readonly name: string;
}

export interface PeerSecretOptions {
  readonly connection: Pick<ClusterConnection, 'client' | 'timers' | 'clock'>;
  readonly secret: SecretName;
  readonly stateDirectory: string;
}

const keyEntry = 'key';
const requestTimeoutMs = 5000;
const refreshMs = 30_000;
/** A replaced key stays in use until every director has read the new one. */
const overlapMs = 4 * refreshMs;

/**
 * Provides the key with which the directors of a cluster authenticate their messages. The chart creates its Secret
 * empty, because a rendered chart would put a new key, or a public one, into Git. The first director that finds no key
 * writes one. Each keeps a copy in its state directory, for a restart without the API server.
 */
export class PeerSecret {
  readonly #options: PeerSecretOptions;
  readonly #folder: string;
  #keyReading: KeyReading;
  #replacedKey: { readonly key: string; readonly untilMs: number } | undefined;
  #isClosed = false;
  #cancelRefresh = (): void => {};

  constructor(options: PeerSecretOptions) {
    this.#options = options;
    this.#folder = join(options.stateDirectory, peersFolder);
    const copy = readText(join(this.#folder, keyEntry)) ?? '';
    // The first line of the copy names the `secretId` of the keys, which is the uid of their Secret.
    this.#keyReading = { keys: parseKeys(copy, keyEntry).keys, secretId: /^# (\S+)/.exec(copy)?.[1] };
  }

  start(): void {
    void this.#refresh();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelRefresh();
  }

  read(): KeyReading {
    const { keys } = this.#keyReading;
    const replaced = this.#replacedKey;
    if (keys?.length !== 1 || replaced === undefined) return this.#keyReading;
    const isOverlapOver = this.#options.connection.clock.monotonicMs() >= replaced.untilMs;
    return isOverlapOver ? this.#keyReading : { ...this.#keyReading, keys: [...keys, replaced.key] };
  }

  async #refresh(): Promise<void> {
    const { connection, secret } = this.#options;
    const name = `Secret ${secret.namespace}/${secret.name}`;
    let delayMs = refreshMs;
    try {
      const { text, uid } = await this.#fetch();
      const { keys, problem } = parseKeys(text, `The entry "${keyEntry}" of ${name}`);
      if (keys === undefined) this.#keyReading = { ...this.#keyReading, problem };
      else this.#accept(keys, uid);
    } catch (error) {
      // Another director has written a key first.
      if (isKubeError(error, 'LVS_KUBE_CONFLICT')) delayMs = 100;
      // Other errors are not reported here, because the condition `ApiServerReachable` shows an API server that does
      // not respond.
      else if (isKubeError(error) && (error.status === 403 || error.status === 404)) {
        const problem = `${name} cannot be used. Apply the chart again. ${formatErrorForUser(error)}`;
        this.#keyReading = { ...this.#keyReading, problem };
      }
    }
    if (!this.#isClosed) this.#cancelRefresh = connection.timers.after(delayMs, () => void this.#refresh());
  }

  async #fetch(): Promise<{ readonly text: string; readonly uid: string | undefined }> {
    const { connection, secret } = this.#options;
    const options = { timeoutMs: requestTimeoutMs };
    const { data, metadata } = await connection.client.get(secretType, secret, options);
    const { uid, resourceVersion } = metadata;
    const found = Buffer.from(textOf(fieldsOf(data)[keyEntry]) ?? '', 'base64').toString('latin1');
    if (found !== '') return { text: found, uid };
    const text = randomBytes(32).toString('base64');
    const patch = {
      metadata: { resourceVersion },
      data: { [keyEntry]: Buffer.from(text).toString('base64') },
    };
    await connection.client.mergePatch(secretType, secret, patch, options);
    return { text, uid };
  }

  #accept(keys: readonly string[], secretUid: string | undefined): void {
    const before = this.#keyReading;
    this.#keyReading = { keys, secretId: secretUid };
    if (this.#isClosed || (before.secretId === secretUid && before.keys?.join() === keys.join())) return;
    const key = before.keys?.length === 1 ? before.keys.find((oldKey) => !keys.includes(oldKey)) : undefined;
    const untilMs = this.#options.connection.clock.monotonicMs() + overlapMs;
    this.#replacedKey = key === undefined ? undefined : { key, untilMs };
    saveFile(join(this.#folder, keyEntry), [`# ${secretUid}`, ...keys, ''].join('\n'));
  }
}

import { hkdfSync } from 'node:crypto';
import { sessionKeysFile } from '../configuration/session-keys.ts';
import { sendCommand } from './command-socket.ts';
import { commandError } from './run-time-changes.ts';

type Keys = ReadonlyMap<string, string>;

const keyBytes = 80;

interface KeyedListener {
  readonly name: string;
  readonly tls: object | undefined;
}

/**
 * Derives the session ticket keys of all listeners that terminate TLS, by file name. Each listener has its own keys.
 * Otherwise one tenant's session could be resumed at another tenant without the client seeing a certificate.
 * @param secrets the secrets that all L7 switches share, oldest first
 */
export function formatSessionKeys(secrets: readonly string[], listeners: readonly KeyedListener[]): Keys {
  return new Map(
    listeners.flatMap(({ name, tls }, index) =>
      tls === undefined || secrets.length === 0
        ? []
        : [[sessionKeysFile(index + 1), secrets.map((secret) => `${deriveKey(secret, name)}\n`).join('')]],
    ),
  );
}

function deriveKey(secret: string, listener: string): string {
  return Buffer.from(hkdfSync('sha256', secret, '', listener, keyBytes)).toString('base64');
}

/**
 * Loads new keys into the running process. Each new key evicts the oldest one.
 * @param keys the keys by file name, one per line
 * @param known the keys that the process has, or undefined if they are unknown
 * @throws LvsError LVS_SWITCH_UNAVAILABLE
 */
export async function updateSessionKeys(socket: string, keys: Keys, known: Keys | undefined): Promise<void> {
  for (const [file, text] of keys)
    for (const key of findNewKeys(linesOf(text), linesOf(known?.get(file) ?? ''))) {
      const response = await sendCommand(socket, `set ssl tls-key ${file} ${key}`);
      if (!response.includes('updated')) throw commandError('set ssl tls-key', response);
    }
}

/**
 * Returns the keys to push to get from the known to the desired keys: usually the last one, or all if none are known.
 */
function findNewKeys(desired: readonly string[], known: readonly string[]): readonly string[] {
  const count = desired.findIndex(
    (_, pushed) => known.slice(pushed).join() === desired.slice(0, desired.length - pushed).join(),
  );
  return count < 0 ? desired : desired.slice(desired.length - count);
}

function linesOf(text: string): readonly string[] {
  return text.split('\n').filter((line) => line !== '');
}

/** HAProxy requires exactly this many keys. It encrypts with the penultimate one, and decrypts with any of them. */
export const sessionKeyCount = 3;

/** The file with the TLS session ticket keys of a listener. */
export function sessionKeysFile(listener: number): string {
  return `session-keys-${listener}.txt`;
}

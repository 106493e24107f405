/** HAProxy takes no other number of keys. It encrypts with the last but one, and reads what any of them has encrypted. */
export const sessionKeyCount = 3;

/** The file with the keys by which a listener resumes the sessions of its clients. */
export function sessionKeysFile(listener: number): string {
  return `session-keys-${listener}.txt`;
}

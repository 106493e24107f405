/** Reads the users and password hashes for HTTP basic authentication from a Secret. No message quotes a hash. */
import { isRecord } from '#base';

/** The entries of a Secret, as text. */
export type SecretEntries = Readonly<Record<string, string>>;

/** The hash of each user's password. */
export type Passwords = ReadonlyMap<string, string>;

/** The size limit of the users of one Secret. The L7 switch keeps a copy of them for each backend of an Ingress. */
export const maxPasswordBytes = 8000;
/** HAProxy computes each hash of crypt(3) once at every reload. */
const maxCryptHashes = 20;

const apacheHashPattern = /^(?:\$apr1\$[./\w]{1,8}\$[./\w]{22}|\{SHA\}[+/\w]{27}=)$/;
/** Any client can make HAProxy compute a hash while other requests wait, so none may take more than about 5 ms. */
const cryptHashPatterns = [
  /^\$2[aby]\$0[4-6]\$[./A-Za-z0-9]{53}$/,
  /^\$[56]\$(?:rounds=(?:[1-4]\d{3}|5000)\$)?[./A-Za-z0-9]{1,16}\$[./A-Za-z0-9]{43,86}$/,
  /^\$1\$[./A-Za-z0-9]{1,8}\$[./A-Za-z0-9]{22}$/,
];

/**
 * Whether the hash is of a kind that crypt(3) verifies, and cheap enough. The other supported kinds, `$apr1$` and
 * `{SHA}`, are Apache's own.
 */
export function isCryptHash(hash: string): boolean {
  return cryptHashPatterns.some((pattern) => pattern.test(hash));
}

export function readSecretEntries({ data, stringData }: Readonly<Record<string, unknown>>): SecretEntries {
  const decode = (map: unknown, encoding: 'base64' | 'utf8') =>
    Object.entries(isRecord(map) ? map : {}).map(
      ([name, value]) =>
        [name, typeof value === 'string' ? Buffer.from(value, encoding).toString() : ''] as const,
    );
  return Object.fromEntries([...decode(data, 'base64'), ...decode(stringData, 'utf8')]);
}

/** Whether a Secret holds password hashes, and so is meant for us and not for an application. */
export function hasPasswords(entries: SecretEntries): boolean {
  const isHash = (text: string): boolean => /^(?:\$\w{1,10}\$|\{[A-Z]+\})/.test(text);
  return (
    !('tls.crt' in entries || 'tls.key' in entries) && listUsers(entries).some(([, hash]) => isHash(hash))
  );
}

/** The entry `auth` is a file of htpasswd. Without one, each entry is a user. */
function listUsers(entries: SecretEntries): readonly (readonly [user: string, hash: string])[] {
  const { auth = '' } = entries;
  if (!auth.includes(':')) return Object.entries(entries).map(([user, hash]) => [user, hash.trim()]);
  return auth
    .split('\n')
    .filter((line) => !/^(?:#|\s*$)/.test(line))
    .map((line) => line.split(':'))
    .map(([user = '', hash = '']) => [user, hash.trim()]);
}

/** Returns the users, or why the Secret cannot be used, as a clause such as "it has no users". */
export function readPasswords(entries: SecretEntries): Passwords | string {
  const users = listUsers(entries);
  const invalidIndex = users.findIndex(
    ([user, hash]) =>
      !/^[-\p{L}\w.@+]{1,128}$/u.test(user) || !(apacheHashPattern.test(hash) || isCryptHash(hash)),
  );
  if (users.length === 0) return 'it has no users';
  if (invalidIndex >= 0)
    return (
      `user ${invalidIndex + 1} needs a name of letters, digits and "-_.@+", and a hash that is quick to check: ` +
      'use htpasswd -m, or htpasswd -B with a cost of at most 6'
    );
  if (Buffer.byteLength(users.join()) > maxPasswordBytes)
    return `its users take more than ${maxPasswordBytes} bytes; use auth-url`;
  if (users.filter(([, hash]) => isCryptHash(hash)).length > maxCryptHashes)
    return `it has more than ${maxCryptHashes} hashes of bcrypt or crypt; use htpasswd -m, or auth-url`;
  // As in nginx, the first line of a user counts.
  return new Map(users.toReversed());
}

/**
 * Basic authentication. HAProxy itself checks the password hashes of crypt(3). It lacks Apache's formats (`$apr1$`,
 * `{SHA}`), so a Lua action checks those.
 */
import { hash } from 'node:crypto';
import { isCryptHash, type Passwords } from '#api';
import { toSampleExpression } from './quote.ts';

/**
 * A backend lists its users in a comment that begins with this marker. `listUserlists` builds the `userlist` sections
 * from those comments, so a backend's lines are all that must be stored.
 */
const userlistMarker = '# userlist ';
const checkPasswordAction = 'http-request lua.check_password ';
/** Limits the length of the header, because hashing a long password takes long. */
const hasShortCredentials = '{ req.fhdr_cnt(authorization) 1 } { req.fhdr(authorization) -m len le 262 }';

/** Returns the backend directives that demand a password. `txn.known` is set if the client has sent a valid one. */
export function formatBasicAuth(realm: string, passwords: Passwords): readonly string[] {
  const { ofCrypt: cryptUsers, ofApache: apacheUsers } = Object.groupBy(passwords, ([, passwordHash]) =>
    isCryptHash(passwordHash) ? 'ofCrypt' : 'ofApache',
  );
  const join = (users: readonly (readonly string[])[]): string => users.map((user) => user.join(':')).join();
  const challenge = `Basic realm="${realm.replaceAll(/["\\]/g, String.raw`\$&`)}"`;
  return [
    ...(cryptUsers
      ? [
          userlistMarker + join(cryptUsers),
          `http-request set-var(txn.known) bool(true) if ${hasShortCredentials} { http_auth(${userlistNameOf(join(cryptUsers))}) }`,
        ]
      : []),
    ...(apacheUsers
      ? [
          '.if feature(LUA)',
          `${checkPasswordAction}'${join(apacheUsers)}' if ${hasShortCredentials}`,
          '.endif',
        ]
      : []),
    String.raw`http-request return status 401 content-type text/plain string "This needs a password.\n" hdr www-authenticate %[${toSampleExpression(challenge)}] if !{ var(txn.known) -m found }`,
  ];
}

export function checksPasswordsInLua(lines: readonly string[]): boolean {
  return lines.some((line) => line.startsWith(checkPasswordAction));
}

/** Returns the title and the directives of each section `userlist`. */
export function listUserlists(
  backends: readonly { readonly lines: readonly string[] }[],
): readonly (readonly [title: string, lines: readonly string[]])[] {
  const comments = new Set(
    backends.flatMap(({ lines }) => lines.filter((line) => line.startsWith(userlistMarker))),
  );
  return Array.from(comments, (line) => line.slice(userlistMarker.length)).map((users) => [
    `userlist ${userlistNameOf(users)}`,
    users.split(',').map((user) => `user ${user.replace(':', " password '")}'`),
  ]);
}

function userlistNameOf(users: string): string {
  return `u${hash('sha256', users).slice(0, 32)}`;
}

/**
 * A part of `luaScript`. `apr1` is the MD5-based crypt of FreeBSD with another prefix. The action `check_password` sets
 * `txn.known` if the password is valid.
 */
export const passwordScript = String.raw`
local alphabet = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz'

local function apr1(txn, password, salt)
  local function md5(text) return txn.c:digest(text, 'md5') end
  local length = #password
  local text = password .. '$apr1$' .. salt .. md5(password .. salt .. password):rep(length // 16 + 1):sub(1, length)
  while length > 0 do
    text = text .. (length & 1 == 1 and '\0' or password:sub(1, 1))
    length = length >> 1
  end
  local sum = md5(text)
  for round = 0, 999 do
    local middle = (round % 3 > 0 and salt or '') .. (round % 7 > 0 and password or '')
    sum = md5(round & 1 == 1 and password .. middle .. sum or sum .. middle .. password)
  end
  local result = '$apr1$' .. salt .. '$'
  for _, places in ipairs({ { 1, 7, 13 }, { 2, 8, 14 }, { 3, 9, 15 }, { 4, 10, 16 }, { 5, 11, 6 }, { 12 } }) do
    local bits = 0
    for _, place in ipairs(places) do bits = bits << 8 | sum:byte(place) end
    for shift = 0, 6 * #places, 6 do result = result .. string.char(alphabet:byte((bits >> shift & 63) + 1)) end
  end
  return result
end

-- A digest of the right password by its hash, because a browser repeats the password with every request.
local verified = {}

core.register_action('check_password', { 'http-req' }, function(txn, users)
  local user, password = txn.f:http_auth_user(), txn.f:http_auth_pass()
  if not user or not password then return end
  for name, hash in users:gmatch('([^:,]+):([^,]+)') do
    if name == user then
      local digest, salt = txn.c:digest(hash .. password, 'sha256'), hash:match('^%$apr1%$([^$]+)')
      if digest and verified[hash] == digest or
        hash == (salt and apr1(txn, password, salt) or '{SHA}' .. txn.c:base64(txn.c:digest(password, 'sha1'))) then
        verified[hash] = digest
        txn:set_var('txn.known', true)
      end
    end
  end
end, 1)
`;

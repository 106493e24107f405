/** Finds a Debian mirror and downloads from it. No mirror is trusted: archive.ts verifies all that comes from it. */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

export const mirrorAdvice =
  'Set LVS_DEBIAN_MIRROR to the URL of a Debian mirror, such as http://HOST/debian; ' +
  'https://www.debian.org/mirror/list has them.';

/** Each prints debootstrap, which is a script: the installed one, or the package of this distribution. */
const debootstraps = [
  'cat "$(PATH=$PATH:/usr/sbin command -v debootstrap)"',
  // With private lists and without the system's hooks, apt needs no root and changes nothing.
  `mkdir partial
  printf '#clear APT::Update;\\nDir::State::Lists "%s";\\nDir::Cache "%s";\\n' "$PWD" "$PWD" >apt.conf
  apt-get -c apt.conf -qq update; apt-get -c apt.conf -qq download debootstrap && dpkg-deb --fsys-tarfile ./*.deb`,
  `dnf --quiet --setopt=cachedir="$PWD" --setopt=logdir="$PWD" download debootstrap && rpm2cpio ./*.rpm`,
];

/** The setting alone, or else the Debian sources of apt and then the default of debootstrap. */
export function* listMirrors(): Generator<string> {
  const setting = process.env['LVS_DEBIAN_MIRROR'];
  if (setting) return yield setting;
  const sources = ask(
    `apt-get indextargets --no-release-info --format '$(REPO_URI) $(RELEASE) $(COMPONENT)'`,
  );
  yield* new Set(sources.match(/^https?:\S+(?= (?:bookworm|trixie|forky|sid|testing|\w*stable) main$)/gm));
  for (const script of debootstraps) {
    const mirror = /^DEF_MIRROR="(http[^"]+)"/m.exec(ask(script))?.[1];
    if (mirror !== undefined) return yield mirror;
  }
}

/** @returns what a script prints in an empty folder, which is nothing where its programs are missing */
function ask(script: string): string {
  const cwd = mkdtempSync(path.join(tmpdir(), 'lvs-mirror-'));
  try {
    return spawnSync('/bin/sh', ['-c', script], { cwd, encoding: 'latin1', maxBuffer: Infinity }).stdout;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

let proxyEnv: NodeJS.ProcessEnv | undefined;

/** The usual variables, or else the proxy of apt. */
function findProxies(): NodeJS.ProcessEnv {
  const proxy = /'(http.+)'/.exec(ask('apt-config shell proxy Acquire::http::Proxy'))?.[1];
  return { HTTP_PROXY: proxy, HTTPS_PROXY: proxy, ...process.env };
}

/** The server has said no, so another attempt would not help. */
class Refused extends Error {}

/** @throws Error with the URL and the cause, after three attempts */
export async function download(mirror: string, file: string): Promise<Buffer> {
  const url = `${mirror.replace(/\/+$/, '')}/${file}`;
  for (let attempt = 1; ; attempt++) {
    try {
      return await get(new URL(url));
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException;
      if (attempt === 3 || error instanceof Refused || error instanceof TypeError)
        throw new Error(`${hidePassword(url)} cannot be downloaded (${message || code}).`);
      await sleep(attempt * 1000);
    }
  }
}

export function hidePassword(url: string): string {
  return url.replace(/(?<=\/\/)[^/]*@/, '');
}

async function get(url: URL, redirectsLeft = 5): Promise<Buffer> {
  const client = url.protocol === 'https:' ? https : http;
  const agent = new client.Agent({ proxyEnv: (proxyEnv ??= findProxies()) });
  const request = client.get(url, { agent, timeout: 60_000 });
  request.on('timeout', () => request.destroy(new Error('no data for a minute')));
  const [response] = (await once(request, 'response')) as [http.IncomingMessage];
  request.on('error', (error) => response.destroy(error));
  const { statusCode = 0, headers } = response;
  const body = await buffer(response);
  if (statusCode === 200) return body;
  if (headers.location !== undefined && redirectsLeft > 0)
    return get(new URL(headers.location, url), redirectsLeft - 1);
  throw new (statusCode >= 500 || statusCode === 429 ? Error : Refused)(`status ${statusCode}`);
}

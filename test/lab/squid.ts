/** Debian's Squid on the caches of a site, with the files of examples/cache. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { until } from '../support/until.ts';
import type { CacheSite } from './cache-site.ts';
import { squidRoot } from './example-servers.ts';
import { runInLab } from './host.ts';
import type { LabSockets } from './sockets.ts';

export const exampleManifest = (): string => readFileSync('examples/cache/transparent.yaml', 'utf8');
const pageBytes = 15_000;

/** Also starts the origin, whose pages name the address at which they were requested. */
export async function startSquids({ caches, origin }: CacheSite, sockets: LabSockets): Promise<void> {
  const mounted = await runInLab([
    'sh',
    '-ec',
    `mount -t overlay -o lowerdir=/usr:${resolve(squidRoot)}/usr none /usr; mkdir -p /dev/shm; chmod 1777 /dev/shm`,
  ]);
  assert.equal(mounted.code, 0, mounted.stderr);
  for (const cache of caches) {
    const file = `/tmp/${cache.name}-squid.conf`;
    const ofLab = [
      `visible_hostname ${cache.name}`,
      'cache_mem 1 MB',
      'cache_effective_user nobody',
      'pid_filename none',
      'access_log none',
      'cache_log /dev/null',
      'pinger_enable off',
      'dns_nameservers 127.0.0.1',
      'max_filedescriptors 256',
    ];
    writeFileSync(file, `${readFileSync('examples/cache/squid.conf', 'utf8')}${ofLab.join('\n')}\n`);
    for (const program of ['iptables', 'ip6tables'])
      await cache.check([`${program}-restore`, '--noflush', resolve('examples/cache/redirect.rules')]);
    let log = '';
    cache
      .spawn(['squid', '-N', '-d', '1', '-n', cache.name, '-f', file])
      .stderr?.on('data', (chunk) => (log += chunk));
    await until('Squid listens', () => log.includes('Accepting NAT intercepted'), {
      timeoutMs: 60_000,
      seen: () => log,
    });
  }
  const fields = ['Cache-Control: max-age=86400', `Content-Length: ${pageBytes}`, 'Connection: close'];
  await sockets.serve(origin, 'TCP', 80, {
    onConnection: (socket) =>
      socket.on('data', () => {
        const head = ['HTTP/1.1 200 OK', `Date: ${new Date().toUTCString()}`, ...fields].join('\r\n');
        socket.end(
          `${head}\r\n\r\n${`site ${socket.localAddress?.replace('::ffff:', '')}`.padEnd(pageBytes)}`,
        );
      }),
  });
}

/** @returns `HIT from server1`, `MISS from server1`, or `direct` */
export async function fetchPage(
  { client }: CacheSite,
  sockets: LabSockets,
  ip: string,
  path: string,
): Promise<string> {
  const socket = sockets
    .connect(client, ip, 80)
    .setTimeout(20_000, () => socket.destroy(new Error(`${ip} does not respond`)));
  socket.write(
    `GET ${path} HTTP/1.1\r\nHost: ${ip.includes(':') ? `[${ip}]` : ip}\r\nConnection: close\r\n\r\n`,
  );
  const [head = '', body] = (await text(socket)).split('\r\n\r\n');
  assert.ok(body === `site ${ip}`.padEnd(pageBytes), head);
  return /^X-Cache: (.*)/m.exec(head)?.[1] ?? 'direct';
}

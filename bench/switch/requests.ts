/** CPU for a request, beside a plain HAProxy and nginx, which find the host in a map of the same size. */
import { execFile, execFileSync, type ChildProcess } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { makeCertificate } from '../../src/http-server/index.ts';
import { findHaproxy } from '../../src/switch/haproxy/haproxy-process.ts';
import { objectText } from '../../test/kernel/director-objects.ts';
import { backend, backendRef, gatewayRoute, gatewayText, secret } from '../../test/kernel/switch-objects.ts';
import { findImageProgram } from '../../test/lab/image-programs.ts';
import type { Comparison, PartResult } from '../report.ts';
import {
  addressOf,
  hostOf,
  indexes,
  Manifests,
  own,
  startHaproxy,
  startProgram,
  startSwitch,
  untilServed,
  vip,
  type SwitchBenchmarkOptions,
} from './site.ts';

interface Contender {
  readonly name: string;
  /** The port for TLS is the next one. */
  readonly port: number;
  readonly child: ChildProcess;
}

const protocols = {
  'HTTP/1.1': (port: number) => ['--h1', '--clients=16', `http://${own}:${port}/shop/cart?item=1`],
  'HTTP/2 with TLS': (port: number) => [
    '--clients=4',
    '-m',
    '4',
    `https://${own}:${port + 1}/shop/cart?item=1`,
  ],
};
const browser = [
  'user-agent: Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0',
  'accept: text/html,application/xhtml+xml,*/*;q=0.8',
  'accept-language: en-US,en;q=0.5',
  'accept-encoding: gzip, deflate, br',
  'cookie: session=0123456789abcdef0123456789abcdef',
];
/** What we promise apart from our rules: long headers, a retry if a server dies, and the client's address. */
const promises = {
  global: ['tune.bufsize 40960', 'tune.maxrewrite 10240'],
  defaults: ['retry-on conn-failure empty-response', 'option forwardfor'],
};

export async function measureRequests(folder: string, options: SwitchBenchmarkOptions): Promise<PartResult> {
  const { routes, requests, rounds } = options;
  const configuration = await writeFiles(folder, options);
  const contenders: Contender[] = [];
  const comparisons: Comparison[] = [];
  const add = (name: string, start: (port: number) => ChildProcess): void => {
    const port = 9000 + 2 * contenders.length;
    contenders.push({ name, port, child: start(port) });
  };
  for (const program of [findHaproxy(), findImageProgram('haproxy')]) {
    const version = `HAProxy ${/\d+\.\d+/.exec(execFileSync(program, ['-v'], { encoding: 'utf8' }))?.[0]}`;
    if (contenders.some(({ name }) => name.endsWith(version))) continue;
    const [ours, plain, alike] = [
      `L7 switch, ${version}`,
      `plain ${version}`,
      `plain ${version}, our buffers and retries`,
    ];
    add(ours, (port) => {
      const moved = readFileSync(configuration, 'utf8')
        .replace(':8080', `:${port}`)
        .replace(':8081', `:${port + 1}`);
      return startHaproxy(program, `${configuration}.${port}`, [moved.replace(/stats socket .*/, '')]);
    });
    add(plain, (port) => startHaproxy(program, join(folder, `${port}.cfg`), formatPlain(folder, port)));
    add(alike, (port) =>
      startHaproxy(program, join(folder, `${port}.cfg`), formatPlain(folder, port, promises)),
    );
    for (const protocol of Object.keys(protocols)) {
      const compare = (of: string, to: string) => ({
        title: `${protocol}: ${of} / ${to}`,
        of: `${protocol}: ${of}`,
        to: `${protocol}: ${to}`,
      });
      comparisons.push(
        { ...compare(ours, plain), aim: { statistic: 'median', atMost: 1.2 } },
        { ...compare(alike, plain), title: `${protocol}: ${alike} / plain` },
      );
    }
  }
  add('nginx', (port) => startNginx(folder, port));
  const host = hostOf(routes / 2);
  for (const { port } of contenders) await untilServed(port, host, addressOf(0));
  const runs = Object.entries(protocols).flatMap(([protocol, argumentsOf]) =>
    contenders.map(({ name, port, child }) => ({
      id: `${protocol}: ${name}`,
      load: argumentsOf(port),
      child,
      samples: [] as number[],
    })),
  );
  const headers = [...browser, `:authority: ${host}`].flatMap((header) => ['-H', header]);
  for (let round = 0; round < rounds; round++)
    for (const { id, load, child, samples } of runs) {
      const before = readCpuUs(child);
      const { stdout } = await promisify(execFile)('h2load', [`--requests=${requests}`, ...headers, ...load]);
      if (!stdout.includes(`${requests} 2xx`)) throw new Error(`${id} has failed requests:\n${stdout}`);
      samples.push((readCpuUs(child) - before) / requests);
    }
  for (const { child } of contenders) child.kill();
  return {
    measurements: runs.map(({ id, samples }) => ({
      id,
      title: `CPU for a request, ${id}`,
      unit: 'µs',
      samples,
    })),
    comparisons,
  };
}

/** @returns the configuration file that the product has written */
async function writeFiles(folder: string, { product, routes }: SwitchBenchmarkOptions): Promise<string> {
  const manifests = new Manifests(folder, routes, (index) => [
    gatewayRoute(`r${index}`, 'web', [{ backendRefs: [backendRef('server')] }], [hostOf(index)]),
  ]);
  const { cert, key } = makeCertificate('*.example.org', Date.now(), Buffer.alloc(8, 1));
  const portsOf = (http: number, https: number) => [
    { name: 'http', port: http },
    { name: 'https', port: https },
  ];
  manifests.write('gateway', [
    objectText('VirtualService', 'web', { addresses: [{ ip: vip }], ports: portsOf(80, 443) }),
    objectText('RealServer', 'web', {
      virtualServiceRef: { name: 'web' },
      addresses: [own],
      ports: portsOf(8080, 8081),
    }),
    backend('server', [addressOf(0)]),
    secret('site', { 'tls.crt': cert, 'tls.key': key }),
    gatewayText(
      'web',
      [vip],
      [
        { name: 'http', port: 80, protocol: 'HTTP' },
        { name: 'https', port: 443, protocol: 'HTTPS', tls: { certificateRefs: [{ name: 'site' }] } },
      ],
    ),
  ]);
  writeFileSync(join(folder, 'site.pem'), `${cert}\n${key}`);
  writeFileSync(
    join(folder, 'hosts.map'),
    indexes(0, routes)
      .map((index) => `${hostOf(index)} servers\n`)
      .join(''),
  );
  const running = startSwitch(product, folder, [
    '--manifests',
    manifests.path,
    '--haproxy',
    'wait',
    '--access-log',
    'off',
  ]);
  const file = join(folder, 'state/switch/current/haproxy.cfg');
  for (; !existsSync(file); await sleep(100)) running.checkAlive();
  await running.stop();
  return file;
}

function formatPlain(folder: string, port: number, more: Partial<typeof promises> = {}): readonly string[] {
  return [
    ['global', 'maxconn 1000', ...(more.global ?? [])],
    [
      'defaults',
      'mode http',
      'timeout connect 5s',
      'timeout client 60s',
      'timeout server 60s',
      ...(more.defaults ?? []),
    ],
    [
      'frontend all',
      `bind ${own}:${port}`,
      `bind ${own}:${port + 1} ssl crt ${folder}/site.pem alpn h2,http/1.1`,
    ],
    [`use_backend %[req.hdr(host),lower,map_str(${folder}/hosts.map)]`],
    ['backend servers', `server one ${addressOf(0)}:80`],
  ].flat();
}

function startNginx(folder: string, port: number): ChildProcess {
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${folder}/${name};`,
  );
  const file = join(folder, 'nginx.conf');
  writeFileSync(
    file,
    `daemon off; master_process off; pid ${folder}/pid; events {}
    http {
      ${temporary.join(' ')}
      access_log off; keepalive_requests 1000000; map_hash_max_size 65536; map_hash_bucket_size 256;
      map $host $servers { ${readFileSync(join(folder, 'hosts.map'), 'utf8').replaceAll('\n', ';\n')} }
      upstream servers { server ${addressOf(0)}:80; keepalive 32; keepalive_requests 1000000; }
      server {
        listen ${own}:${port}; listen ${own}:${port + 1} ssl; http2 on;
        ssl_certificate ${folder}/site.pem; ssl_certificate_key ${folder}/site.pem;
        proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $host;
        location / { proxy_pass http://$servers; }
      }
    }`,
  );
  return startProgram(findImageProgram('nginx'), ['-e', 'stderr', '-c', file]);
}

/** User and kernel time of all threads. */
function readCpuUs({ pid }: ChildProcess): number {
  const tasks = `/proc/${pid}/task`;
  const times = readdirSync(tasks).map((task) =>
    Number.parseInt(readFileSync(`${tasks}/${task}/schedstat`, 'utf8'), 10),
  );
  return times.reduce((sum, ns) => sum + ns, 0) / 1000;
}

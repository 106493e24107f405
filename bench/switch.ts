/**
 * What a switch costs with many routes: CPU for a request, beside nginx if that is there; the time that it adds to an answer; the
 * time from a file to the first request by its route; and memory. Natively, on loopback, with HAProxy as the product runs it.
 * `-- traffic` has the way through a director, too.
 */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { sendCommand } from '../src/switch/haproxy/command-socket.ts';
import { SwitchRig, route, serverRef } from '../test/kernel/switch-rig.ts';
import { describe, freePort, hostOf, measureEdits, own, request } from './switch-edits.ts';

export interface SwitchBenchmarkOptions {
  readonly routes: number;
  readonly requests: number;
  readonly rounds: number;
}

/** @returns a table for people */
export async function benchmarkSwitch(options: SwitchBenchmarkOptions): Promise<string> {
  const { routes } = options;
  return [
    `A switch with ${routes.toLocaleString('en')} routes, each with a host of its own:`,
    ...(await measureRequests(options)),
    ...(await measureEdits(options)),
  ].join('\n');
}

async function measureRequests({
  routes,
  requests,
  rounds,
}: SwitchBenchmarkOptions): Promise<readonly string[]> {
  const rig = await SwitchRig.start(1);
  await rig.apply(
    Array.from({ length: routes }, (_, index) =>
      route(`r${index}`, [{ backendRefs: [serverRef(1)] }], [hostOf(index)]),
    ),
  );
  const haproxy = Number(/^Pid: (\d+)$/m.exec(await sendCommand(rig.socket, 'show info'))?.[1]);
  const server = rig.serverPort(1);
  const nginx = await startNginx(routes, server);
  const contenders = [
    { name: 'HAProxy', port: rig.port, pid: haproxy },
    ...(nginx === undefined ? [] : [{ name: 'nginx', port: nginx.port, pid: nginx.pid }]),
  ];
  const cpu = new Map<string, number[]>(contenders.map(({ name }) => [name, []]));
  const times = new Map<string, number[]>();
  const agent = new http.Agent({ keepAlive: true, maxSockets: 16 });
  const ask = (port: number) => request(port, hostOf(Math.floor(Math.random() * routes)), agent);
  for (let round = 0; round < rounds; round++) {
    for (const { name, port, pid } of contenders) {
      const before = cpuOf(pid);
      for (let sent = 0; sent < requests; sent += 100)
        await Promise.all(Array.from({ length: 100 }, () => ask(port)));
      cpu.get(name)?.push(((cpuOf(pid) - before) * 1e6) / requests);
    }
    for (const [name, port] of [
      ['without a switch', server],
      ['through the switch', rig.port],
    ] as const) {
      const own = times.get(name) ?? [];
      times.set(name, own);
      for (let sent = 0; sent < 300; sent++) {
        const beganMs = performance.now();
        await ask(port);
        own.push(performance.now() - beganMs);
      }
    }
  }
  const memory = contenders.map(({ name, pid }) => `  memory of ${name}: ${memoryOf(pid)} MB`);
  agent.destroy();
  nginx?.stop();
  await rig.stop();
  return [
    ...[...cpu].map(([name, samples]) => `  CPU of ${name} for a request: ${describe(samples, 'µs')}`),
    ...(nginx === undefined ? ['  nginx is not installed, so there is nothing to compare with'] : []),
    ...[...times].map(([name, samples]) => `  time of an answer ${name}: ${describe(samples, 'ms')}`),
    ...memory,
  ];
}

/** One worker with a server for each host, as an Ingress controller writes it. */
async function startNginx(
  routes: number,
  server: number,
): Promise<{ readonly port: number; readonly pid: number; stop(): void } | undefined> {
  if (spawnSync('nginx', ['-v'], { stdio: 'ignore' }).status !== 0) return undefined;
  const folder = mkdtempSync(join(tmpdir(), 'nginx-bench-'));
  const port = await freePort();
  const hosts = Array.from(
    { length: routes },
    (_, index) =>
      `server { listen ${own}:${port}; server_name ${hostOf(index)}; location / { proxy_pass http://up; } }`,
  );
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${folder}/${name};`,
  );
  writeFileSync(
    join(folder, 'nginx.conf'),
    `daemon off; master_process off; pid ${folder}/pid; error_log ${folder}/log;\n` +
      `events { worker_connections 1000; }\nhttp { access_log off; server_names_hash_max_size 65536; ${temporary.join(' ')}\n` +
      'proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $host; keepalive_requests 1000000;\n' +
      `upstream up { server ${own}:${server}; keepalive 32; }\n${hosts.join('\n')}\n}\n`,
  );
  const child = spawn('nginx', ['-e', `${folder}/log`, '-c', join(folder, 'nginx.conf')], {
    stdio: 'ignore',
  });
  const agent = new http.Agent();
  for (let isThere = false; !isThere; await sleep(100))
    isThere = await request(port, hostOf(0), agent).then(
      () => true,
      () => false,
    );
  return {
    port,
    pid: child.pid ?? 0,
    stop: () => {
      child.kill();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** Seconds of a process. The kernel counts hundredths. */
function cpuOf(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /, '')
    .split(' ');
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

function memoryOf(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Math.round(Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1]) / 1024);
}

/** The programs and manifests that all measurements of the L7 switch share. */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findHaproxy } from '../../src/l7/switch/haproxy/haproxy-process.ts';
import { objectText } from '../../test/kernel/director-objects.ts';
import { ProductProcess } from '../product-process.ts';

export interface SwitchBenchmarkOptions {
  readonly product: string;
  readonly routes: number;
  readonly requests: number;
  readonly rounds: number;
}

export const own = '198.51.100.1';
export const vip = '192.0.2.10';
export const hostOf = (index: number) => `host-${index}.example.org`;
/** @param generation changes the address */
export const addressOf = (index: number, generation = 0) =>
  `10.${generation + 1}.${index >> 8}.${index & 255}`;

/** A real server that responds with the address at which it was reached. @param bind its port and options */
export function formatServer(bind: string): readonly string[] {
  return [
    ['global', 'nbthread 1', 'maxconn 4000'],
    ['frontend all', 'mode http', 'timeout client 60s', 'option http-buffer-request', `bind 0.0.0.0:${bind}`],
    ['http-request return status 200 content-type text/plain lf-string %[dst]'],
  ].flat();
}

export async function startServer(folder: string): Promise<void> {
  startHaproxy(findHaproxy(), join(folder, 'server.cfg'), formatServer('80'));
  await untilServed(80, hostOf(0), own);
}

export function startHaproxy(program: string, file: string, lines?: readonly string[]): ChildProcess {
  if (lines !== undefined) writeFileSync(file, `${lines.join('\n')}\n`);
  return startProgram(program, ['-db', '-f', file]);
}

/** A program that fails ends the benchmark. */
export function startProgram(program: string, args: readonly string[]): ChildProcess {
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  let log = '';
  child.stderr.on('data', (bytes: Buffer) => (log += bytes.toString()));
  return child.on('close', () => {
    if (!child.killed) throw new Error(`${program} has ended:\n${log}`);
  });
}

export function startSwitch(product: string, folder: string, flags: readonly string[]): ProductProcess {
  const usual = ['--state-dir', join(folder, 'state'), '--max-connections', '1000', '--on-stop', 'finish'];
  return ProductProcess.watch(spawn(process.execPath, [product, 'switch', ...usual, ...flags]));
}

/** A folder of manifests with 100 routes in each file. */
export class Manifests {
  readonly path: string;

  constructor(folder: string, routes: number, objectsOf: (index: number) => readonly string[]) {
    this.path = join(folder, 'manifests');
    mkdirSync(this.path, { recursive: true });
    const pool = { addresses: ['192.0.2.0/24'], namespaces: ['*'], realServerCIDRs: ['10.0.0.0/8'] };
    this.write('pool', [objectText('AddressPool', 'all', pool)]);
    for (let from = 0; from < routes; from += 100)
      this.write(`routes-${from}`, indexes(from, from + 100).flatMap(objectsOf));
  }

  write(name: string, objects: readonly string[]): void {
    const temporary = join(this.path, '../new');
    writeFileSync(temporary, objects.join('---\n'));
    renameSync(temporary, join(this.path, `${name}.yaml`));
  }
}

export function indexes(from: number, to: number): readonly number[] {
  return Array.from({ length: to - from }, (_, index) => from + index);
}

const agent = new http.Agent({ keepAlive: true });

/** Asks every millisecond, until the real server of this address responds. */
export async function untilServed(port: number, host: string, address: string, path = '/'): Promise<void> {
  const ask = () =>
    new Promise<string>((resolve) => {
      let body = '';
      http
        .get({ host: own, port, path, agent, headers: { host } }, (response) =>
          response.on('data', (bytes: Buffer) => (body += bytes.toString())).on('end', () => resolve(body)),
        )
        .on('error', () => void sleep(50, '').then(resolve));
    });
  const limitMs = performance.now() + 120_000;
  while ((await ask()) !== address) {
    if (performance.now() > limitMs) throw new Error(`${host} on port ${port} never led to ${address}`);
    await sleep(1);
  }
}

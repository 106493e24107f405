/** A director in a lab of its own, which reaches the API server on the host's loopback address through slirp4netns. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { IpAddress } from '#base';
import { bootLab, describeLabResult } from '../../test/lab/kernel.ts';
import { until } from '../../test/support/until.ts';
import { buildProduct } from '../../tools/build.ts';
import type { ProxySetup } from '../kube-proxy.ts';
import { patiently, type PodAccess } from './real-cluster.ts';

export interface DirectorSetup {
  readonly access: PodAccess;
  readonly questionPort: number;
}

export interface Question {
  /** Starts kube-proxy. The answer comes once it has written its rules. */
  readonly proxy?: ProxySetup;
  /** First loads rules like kube-proxy's for this many Services. */
  readonly proxyServices?: number;
  /** Starts this bundle as a director. */
  readonly product?: string;
  /** The answer comes once the kernel has this real server with a weight, or without one. */
  readonly awaited?: {
    readonly vip: IpAddress;
    readonly rip: IpAddress;
    readonly isServing: boolean;
    /** Whether the whole Service is new. */
    readonly isNew?: boolean;
    /** Also wait for the VIP, which a director binds after its iptables rules. */
    readonly isBound?: true;
  };
}

export interface Usage {
  readonly cpuMs: number;
  readonly childrenCpuMs: number;
  readonly residentMb: number;
  readonly peakMb: number;
}

export interface LabDirector {
  ask(question?: Question): Promise<Usage>;
}

/** Calls `body` as soon as the lab has booted, and ends the lab afterwards. */
export async function withLabDirector<T>(
  access: PodAccess,
  body: (director: LabDirector) => Promise<T>,
): Promise<T> {
  const program = await buildProduct({
    entry: 'bench/scale/director-program.ts',
    outfile: 'build/bench/scale.mjs',
  });
  const folder = mkdtempSync(path.join(tmpdir(), 'lvs-slirp-'));
  const slirpSocket = path.join(folder, 'socket');
  const slirp = spawn('setpriv', ['--pdeathsig', 'TERM', 'slirp4netns', '--target-type=bess', slirpSocket], {
    stdio: 'ignore',
  });
  const server = createServer({ noDelay: true }).listen(0, '127.0.0.1');
  const end = new AbortController();
  try {
    await once(server, 'listening');
    await until('slirp4netns listens', () => existsSync(slirpSocket), patiently);
    const questionPort = (server.address() as AddressInfo).port;
    const lab = bootLab(
      { argv: [process.execPath, program.file, JSON.stringify({ access, questionPort })] },
      { slirpSocket, memoryMiB: 4096, longestSilenceMs: 60 * 60_000, signal: end.signal },
    );
    const failure = lab.then((result) => Promise.reject(new Error(`The lab ${describeLabResult(result)}.`)));
    const work = async (): Promise<T> => {
      const [socket] = (await once(server, 'connection')) as [Socket];
      socket.on('error', () => {});
      const answers = createInterface(socket);
      return body({
        ask: async (question = {}) => {
          socket.write(`${JSON.stringify(question)}\n`);
          const [line] = (await Promise.race([once(answers, 'line'), failure])) as [string];
          return JSON.parse(line) as Usage;
        },
      });
    };
    try {
      return await Promise.race([work(), failure]);
    } finally {
      end.abort();
      await lab;
    }
  } finally {
    slirp.kill();
    server.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

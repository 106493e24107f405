import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { readdirSync } from 'node:fs';
import { parseIpAddress } from '#base';
import { loadLibc } from '#netlink';
import { EchoSockets } from '../../../../src/balancing/health/probes/icmp/echo-sockets.ts';
import type { ProbeOutcome } from '../../../../src/balancing/health/policy/outcome.ts';
import { prepareProbe } from '../../../../src/balancing/health/probes/prepare-probe.ts';
import type { ProbeSpec, Target } from '../../../../src/balancing/health/probe-spec.ts';
import { realTimers } from './timers.ts';
import { GracefulCloser } from '../../../../src/balancing/health/probes/graceful-closer.ts';

export const environment = {
  timers: realTimers,
  random: Math.random,
  libc: loadLibc,
  echoSockets: new EchoSockets(loadLibc, realTimers),
  closer: new GracefulCloser(),
};

/** A listener on loopback that treats every connection in one way, and can be taken down with all of them. */
export class TestServer {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  connections = 0;

  constructor(server: Server) {
    this.#server = server;
    server.on('connection', (socket) => {
      this.connections++;
      this.#sockets.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => this.#sockets.delete(socket));
    });
    server.on('tlsClientError', () => {});
  }

  get open(): number {
    return this.#sockets.size;
  }

  get port(): number {
    const address = this.#server.address();
    return typeof address === 'object' && address !== null ? address.port : 0;
  }

  async start(): Promise<this> {
    this.#server.listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
    return this;
  }

  async stop(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
    await once(this.#server, 'close');
  }
}

export function serve(onConnection: (socket: Socket) => void): Promise<TestServer> {
  return new TestServer(createServer(onConnection)).start();
}

export interface ProbeResult {
  /** `passed`, a reason, or `void` and a reason. */
  readonly outcome: string;
  readonly tookMs: number;
  readonly full: ProbeOutcome;
}

/** A port of loopback, or any target. */
type PortOrTarget = number | Target;

const tickMs = 2;

/**
 * Runs one probe and ends it at its deadline, as the prober does. The deadline is counted in short ticks. Probe and server
 * share this process and get a turn between any two ticks, so a machine that stalls the process takes no time from them.
 */
export async function probeOnce(spec: ProbeSpec, at: PortOrTarget, timeoutMs = 1000): Promise<ProbeResult> {
  const target = typeof at === 'number' ? { ip: parseIpAddress('127.0.0.1'), port: at } : at;
  const startAttempt = prepareProbe(spec, environment);
  const startMs = performance.now();
  const full = await new Promise<ProbeOutcome>((resolve) => {
    let timer: NodeJS.Timeout | undefined;
    const attempt = startAttempt(target, timeoutMs, (outcome) => {
      clearTimeout(timer);
      resolve(outcome);
    });
    const tick = (leftMs: number): void => {
      if (leftMs > 0) timer = setTimeout(tick, tickMs, leftMs - tickMs);
      else resolve(attempt.abandon());
    };
    tick(timeoutMs);
  });
  const outcome =
    full.kind === 'passed' ? 'passed' : full.kind === 'failed' ? full.reason : `void ${full.reason}`;
  return { outcome, tookMs: performance.now() - startMs, full };
}

export function countDescriptors(): number {
  return readdirSync('/proc/self/fd').length;
}

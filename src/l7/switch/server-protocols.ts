import http2 from 'node:http2';
import type { Timers } from '#base';
import type { DesiredSwitchState } from './desired/desired-state.ts';

export interface WebSocketProberOptions {
  readonly timers: Timers;
  /** Called when the result for a backend changes. */
  readonly onChange: () => void;
}

type Http2Backend = DesiredSwitchState['http2Backends'][number];

interface Probe {
  backend: Http2Backend;
  /** The server that was probed last. Its result holds for the backend until another server has responded. */
  server?: string | undefined;
  hasWebSockets: boolean;
  cancel: () => void;
}

const probeTimeoutMs = 2000;
const retryMs = 5000;

/**
 * Probes whether the servers of HTTP/2 backends accept WebSockets over HTTP/2 (RFC 8441). Most servers need HTTP/1.1
 * for WebSockets, some speak only HTTP/2, and HAProxy cannot try one protocol after the other.
 */
export class Http2WebSocketProber {
  readonly #options: WebSocketProberOptions;
  readonly #probes = new Map<string, Probe>();
  #version = 0;

  constructor(options: WebSocketProberOptions) {
    this.#options = options;
  }

  /** Increases when the result for a backend changes. */
  get version(): number {
    return this.#version;
  }

  readonly hasHttp2WebSockets = (backend: string): boolean =>
    this.#probes.get(backend)?.hasWebSockets === true;

  /** Sets all backends that are in use. Resolves when the first attempt for each new one has ended. */
  async setBackends(backends: readonly Http2Backend[]): Promise<void> {
    const wanted = new Map(backends.map((backend) => [backend.name, backend]));
    for (const [name, { cancel }] of this.#probes)
      if (!wanted.has(name)) {
        cancel();
        this.#probes.delete(name);
      }
    const attempts = [...wanted].flatMap(([name, backend]) => {
      const probe = this.#probes.get(name) ?? { backend, hasWebSockets: false, cancel: () => {} };
      this.#probes.set(name, probe);
      probe.backend = backend;
      return backend.servers.includes(probe.server ?? '') ? [] : [this.#probeNextServer(probe)];
    });
    await Promise.all(attempts);
  }

  close(): void {
    void this.setBackends([]);
  }

  async #probeNextServer(probe: Probe): Promise<void> {
    const { timers, onChange } = this.#options;
    const { servers, tls } = probe.backend;
    probe.cancel();
    probe.server = servers[servers.indexOf(probe.server ?? '') + 1] ?? servers[0];
    if (probe.server === undefined) return;
    const attempt = new AbortController();
    probe.cancel = () => attempt.abort();
    const origin = `${tls === undefined ? 'http' : 'https'}://${probe.server}`;
    const settings = await readSettings(origin, timers, attempt.signal);
    if (attempt.signal.aborted) return;
    if (settings === undefined) probe.cancel = timers.after(retryMs, () => void this.#probeNextServer(probe));
    else if (probe.hasWebSockets !== (settings.enableConnectProtocol === true)) {
      probe.hasWebSockets = !probe.hasWebSockets;
      this.#version++;
      onChange();
    }
  }
}

/**
 * Returns the HTTP/2 SETTINGS of a server, or undefined if it sends none. The server gets no request, so its
 * certificate need not be verified.
 */
async function readSettings(
  origin: string,
  timers: Timers,
  signal: AbortSignal,
): Promise<http2.Settings | undefined> {
  const { promise, resolve } = Promise.withResolvers<http2.Settings | undefined>();
  const giveUp = (): void => resolve(undefined);
  const session = http2.connect(origin, { rejectUnauthorized: false, servername: '' });
  session.on('remoteSettings', resolve).on('error', giveUp).on('close', giveUp);
  signal.addEventListener('abort', giveUp);
  const cancel = timers.after(probeTimeoutMs, giveUp);
  const settings = await promise;
  cancel();
  session.destroy();
  return settings;
}

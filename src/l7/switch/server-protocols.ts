import http2 from 'node:http2';
import type { Timers } from '#base';
import type { DesiredSwitchState } from './desired/desired-state.ts';

export interface ServerProtocolsOptions {
  readonly timers: Timers;
  /** Called when the answer for a backend changes. */
  readonly onChange: () => void;
}

type Http2Backend = DesiredSwitchState['http2Backends'][number];

interface Probe {
  backend: Http2Backend;
  /** The server that was asked last. Its answer holds until another one has given its own. */
  server?: string | undefined;
  hasWebSockets: boolean;
  cancel: () => void;
}

const patienceMs = 2000;
const retryMs = 5000;

/**
 * Learns whether the servers of HTTP/2 backends take WebSockets that way (RFC 8441). Most need HTTP/1.1 for them, some
 * speak nothing but HTTP/2, and HAProxy cannot try one after the other.
 */
export class ServerProtocols {
  readonly #options: ServerProtocolsOptions;
  readonly #probes = new Map<string, Probe>();
  #version = 0;

  constructor(options: ServerProtocolsOptions) {
    this.#options = options;
  }

  /** Increases when an answer changes. */
  get version(): number {
    return this.#version;
  }

  readonly hasHttp2WebSockets = (backend: string): boolean =>
    this.#probes.get(backend)?.hasWebSockets === true;

  /** Sets all backends that are in use. Resolves when the first attempt for each new one has ended. */
  async follow(backends: readonly Http2Backend[]): Promise<void> {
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
      return backend.servers.includes(probe.server ?? '') ? [] : [this.#askNext(probe)];
    });
    await Promise.all(attempts);
  }

  close(): void {
    void this.follow([]);
  }

  async #askNext(probe: Probe): Promise<void> {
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
    if (settings === undefined) probe.cancel = timers.after(retryMs, () => void this.#askNext(probe));
    else if (probe.hasWebSockets !== (settings.enableConnectProtocol === true)) {
      probe.hasWebSockets = !probe.hasWebSockets;
      this.#version++;
      onChange();
    }
  }
}

/** Returns undefined if the server sends none. It gets no request, so its certificate does not matter. */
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
  const cancel = timers.after(patienceMs, giveUp);
  const settings = await promise;
  cancel();
  session.destroy();
  return settings;
}

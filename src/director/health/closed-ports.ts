/**
 * Probes the TCP ports of NAT servers, and remembers which of them are closed. A closed port is probed again until it
 * accepts a connection.
 */
import { withEdits } from '#base';
import type { ProbeOutcome, Target } from '#health/pure';
import { formatRealServerKey, type RealServerKey } from '#ipvs';
import type { RefusalState } from '#plan';

export interface ClosedPortsOptions {
  readonly after: (delayMs: number, callback: () => void) => void;
  readonly nowMs: () => number;
  /** Opens and closes one TCP connection. */
  readonly connect: (target: Target, timeoutMs: number) => Promise<ProbeOutcome>;
  /** Whether a service still uses the server. If none does, its closed port is forgotten. */
  readonly isNeeded: (server: RealServerKey) => boolean;
  /**
   * Called when a port is found closed (`New`), has stayed closed for a while (`Lasting`), or is forgotten (undefined).
   * @param name the server, as formatted by `formatRealServerKey`
   */
  readonly onChange: (name: string, refusal: RefusalState | undefined) => void;
}

/**
 * The result of a TCP connection attempt. `None` stands for a timeout, any other error, or a probe that was not sent.
 */
export type PortReply = 'Accepted' | 'Refused' | 'None';

/** The timeout of a probe, and the pause between two probes of a closed port. */
export const portProbeMs = 1000;
/**
 * A port that has been closed for this long is reported in the status. Faults that are found in client traffic wait
 * equally long.
 */
const lastingMs = 9000;
/**
 * A server that has refused only the director's probe, and no client, may just have a firewall against the director. It
 * is therefore forgotten after this time, which is long enough for a client that another server has refused to repeat
 * its SYN.
 */
const unconfirmedMs = 4500;
/** The result of a failed probe is reused for this long, instead of probing again. */
const reuseFailureMs = 200;
/**
 * The limit on concurrent probes, and on remembered closed ports. Beyond it, the resets of further servers reach their
 * clients.
 */
export const maxProbedPorts = 200;

export class ClosedPorts {
  readonly #options: ClosedPortsOptions;
  #refusals: ReadonlyMap<string, RefusalState> = new Map();
  readonly #closed = new Map<string, { readonly sinceMs: number; hasRefusedClient: boolean }>();
  /** The probes that are under way, or have lately failed. */
  readonly #probes = new Map<string, Promise<PortReply>>();

  constructor(options: ClosedPortsOptions) {
    this.#options = options;
  }

  /**
   * The servers with a closed port, keyed by `formatRealServerKey`. The map keeps its identity while nothing changes.
   */
  get refusals(): ReadonlyMap<string, RefusalState> {
    return this.#refusals;
  }

  readonly isClosed = (server: RealServerKey): boolean => this.#closed.has(formatRealServerKey(server));

  hasBeenClosedFor(server: RealServerKey, durationMs: number): boolean {
    const closed = this.#closed.get(formatRealServerKey(server));
    return closed !== undefined && this.#options.nowMs() - closed.sinceMs > durationMs;
  }

  /** Tries to connect to the server's port. Concurrent calls for one server share one probe. */
  probe(server: RealServerKey): Promise<PortReply> {
    const name = formatRealServerKey(server);
    const existingProbe = this.#probes.get(name);
    if (existingProbe !== undefined || this.#probes.size >= maxProbedPorts)
      return existingProbe ?? Promise.resolve('None');
    const probe = this.#connect(server).then((reply) => {
      // A success is not reused, because a server that has just accepted may be the next to crash.
      if (reply === 'Accepted') this.#probes.delete(name);
      else this.#options.after(reuseFailureMs, () => this.#probes.delete(name));
      return reply;
    });
    this.#probes.set(name, probe);
    return probe;
  }

  /**
   * Remembers a port as closed. If the server has refused a client, it stays so until it accepts a connection from the
   * director. Otherwise it is forgotten after `unconfirmedMs`.
   */
  add(server: RealServerKey, { hasRefusedClient }: { readonly hasRefusedClient: boolean }): void {
    const name = formatRealServerKey(server);
    const existingEntry = this.#closed.get(name);
    if (existingEntry !== undefined) existingEntry.hasRefusedClient ||= hasRefusedClient;
    if (existingEntry !== undefined || this.#closed.size >= maxProbedPorts) return;
    const { after, nowMs, isNeeded } = this.#options;
    const closed = { sinceMs: nowMs(), hasRefusedClient };
    const probeAgain = async (): Promise<void> => {
      if (isNeeded(server)) await this.#connect(server);
      else this.#delete(name);
      if (this.#closed.get(name) !== closed) return;
      if (nowMs() - closed.sinceMs >= lastingMs) this.#setRefusal(name, 'Lasting');
      after(portProbeMs, () => void probeAgain());
    };
    this.#closed.set(name, closed);
    this.#setRefusal(name, 'New');
    after(portProbeMs, () => void probeAgain());
    after(unconfirmedMs, () => {
      if (this.#closed.get(name) === closed && !closed.hasRefusedClient) this.#delete(name);
    });
  }

  async #connect({ rip, port }: RealServerKey): Promise<PortReply> {
    const outcome = await this.#options.connect({ ip: rip, port }, portProbeMs);
    if (outcome.kind === 'passed') this.#delete(formatRealServerKey({ rip, port }));
    return toPortReply(outcome);
  }

  #delete(name: string): void {
    if (this.#closed.delete(name)) this.#setRefusal(name, undefined);
  }

  #setRefusal(name: string, refusal: RefusalState | undefined): void {
    if (this.#refusals.get(name) === refusal) return;
    this.#refusals = withEdits(this.#refusals, new Map([[name, refusal]]));
    this.#options.onChange(name, refusal);
  }
}

export function toPortReply(outcome: ProbeOutcome): PortReply {
  if (outcome.kind === 'passed') return 'Accepted';
  return outcome.kind === 'failed' && outcome.reason === 'ConnectionRefused' ? 'Refused' : 'None';
}

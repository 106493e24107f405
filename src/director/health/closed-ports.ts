/** Probes the ports of NAT servers, and remembers the closed ones. */
import { withEdits } from '#base';
import type { ProbeOutcome, Target } from '#health/pure';
import { formatRealServerKey, type RealServerKey } from '#ipvs';
import type { RefusalState } from '#plan';

export interface ClosedPortsOptions {
  readonly after: (delayMs: number, act: () => void) => void;
  readonly nowMs: () => number;
  /** Opens and closes one TCP connection. */
  readonly connect: (target: Target, timeoutMs: number) => Promise<ProbeOutcome>;
  /** A server that no service needs any more is forgotten. */
  readonly isNeeded: (server: RealServerKey) => boolean;
  readonly onChange: (name: string, refusal: RefusalState | undefined) => void;
}

export type Reply = 'Accepted' | 'Refused' | 'None';

/** The timeout of a probe, and the pause between two probes of a closed port. */
export const probeMs = 1000;
/** A closed port is reported in the status after this time, like the faults that traffic shows. */
const lastingMs = 9000;
/**
 * A server that has refused only the director may just have a firewall, so it is forgotten after this time. Until then,
 * a client whom another server has refused repeats its SYN.
 */
const unconfirmedMs = 4500;
/** Callers share a failed probe for this long. */
const sharedMs = 200;
/** The limit of probes, and of closed ports. Beyond it, refusals pass. */
export const mostAtOnce = 200;

export class ClosedPorts {
  readonly #options: ClosedPortsOptions;
  #refusals: ReadonlyMap<string, RefusalState> = new Map();
  readonly #closed = new Map<string, { readonly sinceMs: number; hasRefusedClient: boolean }>();
  /** The probes that are under way, or have lately failed. */
  readonly #probes = new Map<string, Promise<Reply>>();

  constructor(options: ClosedPortsOptions) {
    this.#options = options;
  }

  /** By `formatRealServerKey`. The map keeps its identity while nothing changes. */
  get refusals(): ReadonlyMap<string, RefusalState> {
    return this.#refusals;
  }

  readonly has = (server: RealServerKey): boolean => this.#closed.has(formatRealServerKey(server));

  hasBeenClosedFor(server: RealServerKey, durationMs: number): boolean {
    const closed = this.#closed.get(formatRealServerKey(server));
    return closed !== undefined && this.#options.nowMs() - closed.sinceMs > durationMs;
  }

  probe(server: RealServerKey): Promise<Reply> {
    const name = formatRealServerKey(server);
    const known = this.#probes.get(name);
    if (known !== undefined || this.#probes.size >= mostAtOnce) return known ?? Promise.resolve('None');
    const probe = this.#connect(server).then((reply) => {
      // A success is not shared, because a server that has just accepted may be the next to crash.
      if (reply === 'Accepted') this.#probes.delete(name);
      else this.#options.after(sharedMs, () => this.#probes.delete(name));
      return reply;
    });
    this.#probes.set(name, probe);
    return probe;
  }

  /** A server that has refused a client stays until it accepts the director's connection. */
  add(server: RealServerKey, { hasRefusedClient }: { readonly hasRefusedClient: boolean }): void {
    const name = formatRealServerKey(server);
    const known = this.#closed.get(name);
    if (known !== undefined) known.hasRefusedClient ||= hasRefusedClient;
    if (known !== undefined || this.#closed.size >= mostAtOnce) return;
    const { after, nowMs, isNeeded } = this.#options;
    const closed = { sinceMs: nowMs(), hasRefusedClient };
    const probeAgain = async (): Promise<void> => {
      if (isNeeded(server)) await this.#connect(server);
      else this.#delete(name);
      if (this.#closed.get(name) !== closed) return;
      if (nowMs() - closed.sinceMs >= lastingMs) this.#note(name, 'Lasting');
      after(probeMs, () => void probeAgain());
    };
    this.#closed.set(name, closed);
    this.#note(name, 'New');
    after(probeMs, () => void probeAgain());
    after(unconfirmedMs, () => {
      if (this.#closed.get(name) === closed && !closed.hasRefusedClient) this.#delete(name);
    });
  }

  async #connect({ rip, port }: RealServerKey): Promise<Reply> {
    const outcome = await this.#options.connect({ ip: rip, port }, probeMs);
    if (outcome.kind === 'passed') this.#delete(formatRealServerKey({ rip, port }));
    return toReply(outcome);
  }

  #delete(name: string): void {
    if (this.#closed.delete(name)) this.#note(name, undefined);
  }

  #note(name: string, refusal: RefusalState | undefined): void {
    if (this.#refusals.get(name) === refusal) return;
    this.#refusals = withEdits(this.#refusals, new Map([[name, refusal]]));
    this.#options.onChange(name, refusal);
  }
}

export function toReply(outcome: ProbeOutcome): Reply {
  if (outcome.kind === 'passed') return 'Accepted';
  return outcome.kind === 'failed' && outcome.reason === 'ConnectionRefused' ? 'Refused' : 'None';
}

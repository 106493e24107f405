import type { IpFamily } from '#base';
import {
  findPartialFailure,
  findTotalFailure,
  minFailureShare,
  listFailed,
  type Trial,
} from './failing-run.ts';
import { findingLifetimeMs, type Finding } from './findings.ts';
import type { CounterGrowth } from './server-counters.ts';

/** The size of the IP and UDP headers together. IP and ICMP headers have the same size. */
const headerBytes = { IPv4: 28, IPv6: 48 } as const;
/** SIP, IPsec and others keep NAT open with datagrams of up to this size, which get no response. */
const keepAliveBytes = 4;
const maxTrialsPerReading = 8;
const windowMs = 30_000;

/**
 * What the counters of IPVS show about the NAT servers of a UDP service, which has no handshakes to sample. Requests
 * and responses are counted as trials, each served or not. A server with enough failed trials gets a finding, which
 * reports its fault until `findingLifetimeMs` pass without another failure.
 */
export class DatagramEvidence {
  /** The current finding of each server that has one. */
  readonly findings = new Map<string, Finding>();
  // When the counters last showed a server responding to at least half of its datagrams.
  servedAtMs: number | undefined;
  readonly #trials = new Map<string, readonly Trial[]>();
  /** The smallest average payload of requests that have got responses. Shorter datagrams may be keep-alives. */
  #minRequestBytes = Infinity;

  /**
   * Evaluates how much the IPVS counters of one server have grown since the last reading.
   * @param service `service.responds` is true if every request should get a response, to judge by the port or the
   * health check
   */
  add(
    server: string,
    growth: CounterGrowth,
    service: { readonly family: IpFamily; readonly responds: boolean },
    nowMs: number,
  ): void {
    const { connections, packetsIn, packetsOut, bytesIn, bytesOut } = growth;
    if (packetsIn === 0) return;
    const requestBytes = bytesIn / packetsIn - headerBytes[service.family];
    // IPVS counts ICMP errors as responses. An error quotes the datagram, so it is larger than that by exactly its own
    // headers.
    const isError = Math.abs(bytesOut / packetsOut - bytesIn / packetsIn - headerBytes[service.family]) < 1;
    if (!isError && packetsOut * 2 >= packetsIn) this.servedAtMs = nowMs;
    if (!isError && packetsOut >= packetsIn)
      this.#minRequestBytes = Math.min(this.#minRequestBytes, requestBytes);
    const isRequest =
      requestBytes > keepAliveBytes
        ? service.responds || requestBytes >= 0.9 * this.#minRequestBytes
        : requestBytes === this.#minRequestBytes;
    // Unless every datagram gets a response, only new flows count as requests. That leaves out keep-alives, which use
    // an existing flow.
    const requests = service.responds ? packetsIn : connections;
    const failedShare = isRequest && requests > packetsOut ? 1 - packetsOut / requests : 0;
    if (failedShare < minFailureShare / 2) {
      if (packetsOut === 0) return;
      this.#trials.delete(server);
      this.findings.delete(server);
      return;
    }
    const count = Math.min(requests, maxTrialsPerReading);
    const added = Array.from({ length: count }, (_, at): Trial => ({
      outcome: at < (1 - failedShare) * count ? 'served' : 'NoResponse',
      atMs: nowMs,
    }));
    const trials = [
      ...(this.#trials.get(server) ?? []).filter(({ atMs }) => nowMs - atMs < windowMs),
      ...added,
    ];
    this.#trials.set(server, trials);
    // A total failure is a series of failures without a success. A partial failure has successes in between.
    const failingTrials =
      findTotalFailure(trials) ??
      (service.responds ? findPartialFailure(trials, minFailureShare) : undefined);
    if (failingTrials === undefined) return;
    const unknownDetails = { clients: [], clientCount: undefined, areRepliesStuck: false };
    this.findings.set(server, {
      ...unknownDetails,
      fault: 'NoResponse',
      share:
        listFailed(failingTrials).length === failingTrials.length
          ? 1
          : listFailed(trials).length / trials.length,
      lastMs: nowMs,
    });
  }

  expire(nowMs: number, getsClients: (server: string) => boolean): void {
    for (const [server, { lastMs }] of this.findings)
      if (nowMs - lastMs > findingLifetimeMs || !getsClients(server)) this.findings.delete(server);
    for (const [server, trials] of this.#trials)
      if (trials.every(({ atMs }) => nowMs - atMs > windowMs)) this.#trials.delete(server);
  }
}

import type { IpFamily } from '#base';
import { findPartialRun, findTotalRun, leastShare, listFailed, type Trial } from './failing-run.ts';
import { findingMs, type Finding } from './findings.ts';
import type { Growth } from './server-counters.ts';

/** Of IP and UDP, and likewise of IP and ICMP. */
const headerBytes = { IPv4: 28, IPv6: 48 } as const;
/** SIP, IPsec and others keep NAT open with datagrams of up to this size, which get no response. */
const keepAliveBytes = 4;
const mostTrials = 8;
const windowMs = 30_000;

/** What the counters of IPVS show about the NAT servers of a UDP service, which has no handshakes to sample. */
export class DatagramRecord {
  readonly findings = new Map<string, Finding>();
  servedAtMs: number | undefined;
  readonly #trials = new Map<string, readonly Trial[]>();
  #leastRequestBytes = Infinity;

  /** @param service `responds` is whether its port or check shows that every request gets a response */
  add(
    server: string,
    growth: Growth,
    service: { readonly family: IpFamily; readonly responds: boolean },
    nowMs: number,
  ): void {
    const { connections, packetsIn, packetsOut, bytesIn, bytesOut } = growth;
    if (packetsIn === 0) return;
    const requestBytes = bytesIn / packetsIn - headerBytes[service.family];
    // IPVS counts ICMP errors as responses. They quote the datagram.
    const isError = Math.abs(bytesOut / packetsOut - bytesIn / packetsIn - headerBytes[service.family]) < 1;
    if (!isError && packetsOut * 2 >= packetsIn) this.servedAtMs = nowMs;
    if (!isError && packetsOut >= packetsIn)
      this.#leastRequestBytes = Math.min(this.#leastRequestBytes, requestBytes);
    const isRequest =
      requestBytes > keepAliveBytes
        ? service.responds || requestBytes >= 0.9 * this.#leastRequestBytes
        : requestBytes === this.#leastRequestBytes;
    // Keep-alives use the flow that they keep alive.
    const asked = service.responds ? packetsIn : connections;
    const share = isRequest && asked > packetsOut ? 1 - packetsOut / asked : 0;
    if (share < leastShare / 2) {
      if (packetsOut === 0) return;
      this.#trials.delete(server);
      this.findings.delete(server);
      return;
    }
    const count = Math.min(asked, mostTrials);
    const added = Array.from({ length: count }, (_, at): Trial => ({
      outcome: at < (1 - share) * count ? 'served' : 'NoResponse',
      atMs: nowMs,
    }));
    const trials = [
      ...(this.#trials.get(server) ?? []).filter(({ atMs }) => nowMs - atMs < windowMs),
      ...added,
    ];
    this.#trials.set(server, trials);
    const run = findTotalRun(trials) ?? (service.responds ? findPartialRun(trials, leastShare) : undefined);
    if (run === undefined) return;
    const unknown = { clients: [], clientCount: undefined, isHeldHere: false };
    this.findings.set(server, {
      ...unknown,
      fault: 'NoResponse',
      share: listFailed(run).length === run.length ? 1 : listFailed(trials).length / trials.length,
      lastMs: nowMs,
    });
  }

  expire(nowMs: number, getsClients: (server: string) => boolean): void {
    for (const [server, { lastMs }] of this.findings)
      if (nowMs - lastMs > findingMs || !getsClients(server)) this.findings.delete(server);
    for (const [server, trials] of this.#trials)
      if (trials.every(({ atMs }) => nowMs - atMs > windowMs)) this.#trials.delete(server);
  }
}

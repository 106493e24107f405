import type { IpAddress } from '#base';
import { ConnectionSampler, type Flow, type SamplerOptions } from '#capture';
import type { DesiredVirtualService } from '#plan';
import type { ConnectionFiles } from '../host/connection-files.ts';
import type { HostTraffic } from '../host/host-traffic.ts';
import type { LoadLevel, PacketLoad } from '../host/packet-load.ts';
import { DatagramRecord } from './datagram-record.ts';
import { findServer, isUnplaced, placeByCounters, type Surroundings } from './find-server.ts';
import type { Findings } from './findings.ts';
import { ServerCounters } from './server-counters.ts';
import { familyOf, getsClients, isKnownToRespond, type ServiceIndex } from './service-index.ts';
import { ServiceRecord, type Sample } from './service-record.ts';

export interface TrafficWatchOptions extends SamplerOptions {
  readonly traffic: Pick<HostTraffic, 'observeRealServerStats' | 'observeNeighbours'>;
  readonly load: Pick<PacketLoad, 'read'>;
  readonly files: Pick<ConnectionFiles, 'readStats'>;
}

export interface TrafficRecord {
  readonly findings: Findings;
  readonly servedAtMs: number | undefined;
  readonly hasLostClients?: boolean;
  readonly isUnreached?: boolean;
}

const judgeMs = 2400;
/** What the host's load rules out is still sampled on suspicion, and during a survey. */
const surveyMs = 5000;
const surveyEveryMs = 60_000;

/** Keeps a record of each service, from a sample of its connections and from the counters of IPVS. */
export class TrafficWatch {
  readonly counters: ServerCounters;
  readonly #options: TrafficWatchOptions;
  readonly #sampler: ConnectionSampler;
  readonly #records = new Map<string, ServiceRecord>();
  readonly #datagrams = new Map<string, DatagramRecord>();
  #index: ServiceIndex | undefined;
  #focus: readonly number[] = [];
  #judgedMs = -Infinity;
  #admittedMs = -Infinity;
  #totals: string | undefined;
  #load: LoadLevel = 'quiet';

  constructor(options: TrafficWatchOptions) {
    this.#options = options;
    this.counters = new ServerCounters(options.traffic);
    this.#sampler = new ConnectionSampler(options, (flow) => this.#admit(flow));
  }

  get obstacle(): string | undefined {
    return this.#sampler.obstacle;
  }

  recordOf(service: string): TrafficRecord | undefined {
    return this.#records.get(service) ?? this.#datagrams.get(service);
  }

  /** @returns the time until the next call, and whether findings may have changed @throws LvsError */
  sample(index: ServiceIndex, nowMs: number): { readonly pauseMs: number; readonly hasNews: boolean } {
    this.#index = index;
    const isThorough = this.#focus.length > 0 || nowMs % surveyEveryMs < surveyMs;
    const hasOutgoing = nowMs - this.#admittedMs < surveyEveryMs && (isThorough || this.#load === 'quiet');
    const scope = isThorough || this.#load !== 'saturated' ? index.scope : { listeners: [], guePorts: [] };
    const pauseMs = this.#sampler.read({ scope, focus: this.#focus, hasOutgoing });
    if (nowMs + pauseMs - this.#judgedMs < judgeMs) return { pauseMs, hasNews: false };
    this.#judgedMs = nowMs;
    const hadFocus = this.#focus.length > 0;
    this.#judge(index, nowMs);
    return { pauseMs: !hadFocus && this.#focus.length > 0 ? 0 : pauseMs, hasNews: hadFocus };
  }

  /** @throws LvsError when the kernel cannot be read */
  readCounters(index: ServiceIndex, nowMs: number): void {
    const { services } = index.desired;
    this.#load = this.#options.load.read(nowMs);
    for (const [key, record] of this.#datagrams) {
      if (services.has(key))
        record.expire(nowMs, (server) => getsClients(services.get(key)?.realServers.get(server)));
      else this.#datagrams.delete(key);
    }
    const totals = `${services.size} ${this.#options.files.readStats() ?? nowMs}`;
    if (totals === this.#totals) return;
    this.#totals = totals;
    const wanted = [...services].filter(([key, service]) =>
      index.protocolOf(service) === 'UDP'
        ? service.isForProbes !== true
        : (this.#records.get(key)?.suspects.length ?? 0) > 0,
    );
    for (const [key, service] of this.counters.read(new Map(wanted), nowMs)) {
      const samples = this.#records.get(key)?.samples;
      if (samples === undefined) this.#countDatagrams(key, service, index, nowMs);
      else {
        this.#place(samples, service, this.#lookAround(index));
        for (const [sample, server] of placeByCounters(samples, this.counters.growthOf(key), nowMs))
          assign(sample, server, service);
      }
    }
  }

  close(): void {
    this.#sampler.close();
  }

  #admit(flow: Flow): boolean {
    const key = this.#index?.serviceOf(flow);
    const [first] = this.#index?.desired.services.get(key ?? '')?.realServers.values() ?? [];
    // Our probes return to this host on the path to its own pods.
    if (key === undefined || first === undefined || this.#index?.ownAddresses.has(flow.client)) return false;
    let record = this.#records.get(key);
    if (record === undefined) this.#records.set(key, (record = new ServiceRecord()));
    this.#admittedMs = flow.startMs;
    record.samples.push({ flow, server: undefined, isNat: first.config.forwarding === 'NAT' });
    return true;
  }

  #judge(index: ServiceIndex, nowMs: number): void {
    const host = this.#lookAround(index);
    for (const [key, record] of this.#records) {
      const service = index.desired.services.get(key);
      record.expire(service === undefined ? Infinity : nowMs, (flow) => this.#sampler.forget(flow));
      if (service === undefined) this.#records.delete(key);
      else {
        this.#place(record.samples, service, host);
        for (const server of record.findings.keys())
          if (!getsClients(service.realServers.get(server))) record.acquit(server, nowMs);
        record.judge(
          { servers: service.realServers.size, responds: isKnownToRespond(service, 'TCP') },
          nowMs,
        );
      }
    }
    // New suspects go first, so that lasting faults do not hide them.
    this.#focus = [...this.#records.values()]
      .filter(({ suspects }) => suspects.length > 0)
      .toSorted((a, b) => a.findings.size - b.findings.size)
      .flatMap(({ suspects }) => suspects);
  }

  #place(samples: readonly Sample[], service: DesiredVirtualService, host: Surroundings): void {
    for (const sample of samples)
      if (isUnplaced(sample)) assign(sample, findServer(sample.flow, service, host), service);
  }

  #lookAround({ ownAddresses }: ServiceIndex): Surroundings {
    let byMac: ReadonlyMap<number, readonly { readonly ip: IpAddress }[]> | undefined;
    return {
      isOwn: (ip) => ownAddresses.has(ip),
      neighboursAt: (mac) => {
        byMac ??= Map.groupBy(this.#options.traffic.observeNeighbours(), ({ hardwareAddress }) =>
          Number.parseInt(hardwareAddress.replaceAll(':', ''), 16),
        );
        return byMac.get(mac)?.map(({ ip }) => ip) ?? [];
      },
    };
  }

  #countDatagrams(key: string, service: DesiredVirtualService, index: ServiceIndex, nowMs: number): void {
    const record = this.#datagrams.get(key) ?? new DatagramRecord();
    this.#datagrams.set(key, record);
    const facts = { family: familyOf(service), responds: isKnownToRespond(service, 'UDP') };
    for (const [server, growth] of this.counters.growthOf(key))
      // Most ports of a range are silent on purpose.
      if (
        service.realServers.get(server)?.config.forwarding === 'NAT' &&
        (growth.packetsOut > 0 || !index.hasPortRange(service))
      )
        record.add(server, growth, facts, nowMs);
  }
}

function assign(sample: Sample, server: string | undefined, { realServers }: DesiredVirtualService): void {
  if (server === undefined) return;
  sample.server = server;
  sample.isNat = realServers.get(server)?.config.forwarding === 'NAT';
}

import type { IpAddress } from '#base';
import { ConnectionSampler, type Flow, type SamplerOptions } from '#capture';
import type { DesiredVirtualService } from '#plan';
import type { ConnectionFiles } from '../host/connection-files.ts';
import type { HostTraffic } from '../host/host-traffic.ts';
import type { LoadLevel, PacketLoad } from '../host/packet-load.ts';
import { DatagramEvidence } from './datagram-record.ts';
import { findServerOfFlow, lacksServer, assignByCounters, type HostAddresses } from './find-server.ts';
import type { Findings } from './findings.ts';
import { ServerCounters } from './server-counters.ts';
import { familyOf, getsClients, isKnownToRespond, type ServiceIndex } from './service-index.ts';
import { ServiceRecord, type Sample } from './service-record.ts';

export interface TrafficWatchOptions extends SamplerOptions {
  readonly traffic: Pick<HostTraffic, 'observeRealServerStats' | 'observeNeighbours'>;
  readonly load: Pick<PacketLoad, 'read'>;
  readonly files: Pick<ConnectionFiles, 'readStats'>;
}

/** What the traffic of one service shows. */
export interface TrafficRecord {
  /** The faults of its real servers, by server. */
  readonly findings: Findings;
  /** When a client was last seen to be served. */
  readonly servedAtMs: number | undefined;
  /** Whether clients that the service has served before fail now. */
  readonly hasLostClients?: boolean;
  /** Whether connections arrive at this host, and none gets as far as IPVS. */
  readonly isUnreached?: boolean;
}

const evaluationIntervalMs = 2400;
/**
 * To save CPU time, a busy host captures no outgoing packets, and a saturated one samples nothing. Sampling is still
 * complete while a service is suspected of a fault, and for `fullSamplingMs` in every `fullSamplingEveryMs`.
 */
const fullSamplingMs = 5000;
const fullSamplingEveryMs = 60_000;

/** Keeps a record of each service, from a sample of its connections and from the counters of IPVS. */
export class TrafficWatch {
  readonly counters: ServerCounters;
  readonly #options: TrafficWatchOptions;
  readonly #sampler: ConnectionSampler;
  /** The records of TCP services come from sampled connections, and those of UDP services from counters alone. */
  readonly #tcpRecords = new Map<string, ServiceRecord>();
  readonly #udpRecords = new Map<string, DatagramEvidence>();
  #index: ServiceIndex | undefined;
  /** The destinations (hashes of VIP and port) with suspected faults, of which more connections are sampled. */
  #suspectDestinations: readonly number[] = [];
  #evaluatedMs = -Infinity;
  #lastConnectionMs = -Infinity;
  /**
   * The number of services and the total counters of IPVS at the last reading. While they stay the same, no server is
   * read.
   */
  #lastTotals: string | undefined;
  #load: LoadLevel = 'quiet';

  constructor(options: TrafficWatchOptions) {
    this.#options = options;
    this.counters = new ServerCounters(options.traffic);
    this.#sampler = new ConnectionSampler(options, (flow) => this.#addSample(flow));
  }

  /** Why connections cannot be sampled on this host, if so. */
  get samplingProblem(): string | undefined {
    return this.#sampler.problem;
  }

  recordOf(service: string): TrafficRecord | undefined {
    return this.#tcpRecords.get(service) ?? this.#udpRecords.get(service);
  }

  /**
   * Reads the captured packets, and evaluates them when that is due.
   * @returns the time until the next call, and whether findings may have changed
   * @throws LvsError
   */
  sample(index: ServiceIndex, nowMs: number): { readonly pauseMs: number; readonly mayHaveChanged: boolean } {
    this.#index = index;
    const isThorough = this.#suspectDestinations.length > 0 || nowMs % fullSamplingEveryMs < fullSamplingMs;
    const capturesOutgoing =
      nowMs - this.#lastConnectionMs < fullSamplingEveryMs && (isThorough || this.#load === 'quiet');
    const scope =
      isThorough || this.#load !== 'saturated' ? index.captureScope : { listeners: [], guePorts: [] };
    const pauseMs = this.#sampler.read({
      scope,
      focusEndpoints: this.#suspectDestinations,
      capturesOutgoing,
    });
    if (nowMs + pauseMs - this.#evaluatedMs < evaluationIntervalMs) return { pauseMs, mayHaveChanged: false };
    this.#evaluatedMs = nowMs;
    const hadSuspects = this.#suspectDestinations.length > 0;
    this.#evaluate(index, nowMs);
    return {
      pauseMs: !hadSuspects && this.#suspectDestinations.length > 0 ? 0 : pauseMs,
      mayHaveChanged: hadSuspects,
    };
  }

  /** @throws LvsError when the kernel cannot be read */
  readCounters(index: ServiceIndex, nowMs: number): void {
    const { services } = index.desired;
    this.#load = this.#options.load.read(nowMs);
    for (const [key, record] of this.#udpRecords) {
      if (services.has(key))
        record.expire(nowMs, (server) => getsClients(services.get(key)?.realServers.get(server)));
      else this.#udpRecords.delete(key);
    }
    const totals = `${services.size} ${this.#options.files.readStats() ?? nowMs}`;
    if (totals === this.#lastTotals) return;
    this.#lastTotals = totals;
    const servicesToRead = [...services].filter(([key, service]) =>
      index.protocolOf(service) === 'UDP'
        ? service.isForProbes !== true
        : (this.#tcpRecords.get(key)?.suspectDestinations.length ?? 0) > 0,
    );
    for (const [key, service] of this.counters.read(new Map(servicesToRead), nowMs)) {
      const samples = this.#tcpRecords.get(key)?.samples;
      if (samples === undefined) this.#countDatagrams(key, service, index, nowMs);
      else {
        this.#assignServers(samples, service, this.#readHostAddresses(index));
        for (const [sample, server] of assignByCounters(samples, this.counters.growthOf(key), nowMs))
          assignSampleToServer(sample, server, service);
      }
    }
  }

  close(): void {
    this.#sampler.close();
  }

  #addSample(flow: Flow): boolean {
    const key = this.#index?.serviceKeyOf(flow);
    const [first] = this.#index?.desired.services.get(key ?? '')?.realServers.values() ?? [];
    // Connections from this host are no clients. They are our own probes, which return to it on their way to a pod on
    // this node.
    if (key === undefined || first === undefined || this.#index?.ownAddresses.has(flow.client)) return false;
    const record = this.#tcpRecords.getOrInsertComputed(key, () => new ServiceRecord());
    this.#lastConnectionMs = flow.startMs;
    record.samples.push({ flow, server: undefined, isNat: first.config.forwarding === 'NAT' });
    return true;
  }

  #evaluate(index: ServiceIndex, nowMs: number): void {
    const host = this.#readHostAddresses(index);
    for (const [key, record] of this.#tcpRecords) {
      const service = index.desired.services.get(key);
      record.expire(service === undefined ? Infinity : nowMs, (flow) => this.#sampler.forget(flow));
      if (service === undefined) this.#tcpRecords.delete(key);
      else {
        this.#assignServers(record.samples, service, host);
        for (const server of record.findings.keys())
          if (!getsClients(service.realServers.get(server))) record.forgetFailures(server, nowMs);
        record.evaluate(
          { serverCount: service.realServers.size, responds: isKnownToRespond(service, 'TCP') },
          nowMs,
        );
      }
    }
    // New suspects go first, so that lasting faults do not hide them.
    this.#suspectDestinations = [...this.#tcpRecords.values()]
      .filter(({ suspectDestinations }) => suspectDestinations.length > 0)
      .toSorted((a, b) => a.findings.size - b.findings.size)
      .flatMap(({ suspectDestinations }) => suspectDestinations);
  }

  #assignServers(samples: readonly Sample[], service: DesiredVirtualService, host: HostAddresses): void {
    for (const sample of samples)
      if (lacksServer(sample))
        assignSampleToServer(sample, findServerOfFlow(sample.flow, service, host), service);
  }

  #readHostAddresses({ ownAddresses }: ServiceIndex): HostAddresses {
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
    const record = this.#udpRecords.get(key) ?? new DatagramEvidence();
    this.#udpRecords.set(key, record);
    const serviceTraits = { family: familyOf(service), responds: isKnownToRespond(service, 'UDP') };
    for (const [server, growth] of this.counters.growthOf(key))
      // Most ports of a port range never respond, on purpose. So a range counts only if its server has sent something.
      if (
        service.realServers.get(server)?.config.forwarding === 'NAT' &&
        (growth.packetsOut > 0 || !index.hasPortRange(service))
      )
        record.add(server, growth, serviceTraits, nowMs);
  }
}

function assignSampleToServer(
  sample: Sample,
  server: string | undefined,
  { realServers }: DesiredVirtualService,
): void {
  if (server === undefined) return;
  sample.server = server;
  sample.isNat = realServers.get(server)?.config.forwarding === 'NAT';
}

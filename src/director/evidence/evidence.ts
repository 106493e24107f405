import { formatObjectRef, type ClientFault, type ObjectRef } from '#api';
import { formatCount } from '#base';
import type { Target } from '#health/pure';
import type { Shortage } from './capacity.ts';
import { describeCauses, type FaultObservations } from './causes.ts';
import type { Finding } from './findings.ts';

/** A real server that gets new connections and does not serve them. */
export interface ServerFault {
  readonly object: ObjectRef;
  /** The keys of the IPVS service and of the real server. */
  readonly service: string;
  readonly realServer: string;
  /** What clients connect to: the key of the service, or its VIPs if that is a firewall mark. */
  readonly clientTarget: string;
  readonly reason: ClientFault;
  readonly facts: FaultObservations;
  /** How many connections and which clients fail, or undefined if no client is seen to fail. */
  readonly extent: Pick<Finding, 'share' | 'clients' | 'clientCount' | 'mayBeBan'> | undefined;
  /**
   * The target of a probe that imitates a client, by connecting from the VIP. It shows whether the server bans only
   * some clients, or fails all.
   */
  readonly clientLikeProbeTarget: Target | undefined;
  /** Whether the server has weight 0 because it refuses connections. @default false */
  readonly isTakenOut?: boolean;
  /**
   * Whether no server of the service serves, and the director's own probes confirm it, so that forged packets cannot be
   * the cause.
   */
  readonly isOutage: boolean;
}

/** The worst fault of one VirtualService. */
export interface ServiceFault {
  readonly object: ObjectRef;
  readonly service: string;
  readonly reason: ServerFault['reason'] | 'RealServersFull';
  /** The text for users. Its figures are rounded and lag, so that the text changes rarely. */
  readonly message: string;
  readonly isOutage: boolean;
  /** Whether one banned client may explain it, so that it raises no alert. */
  readonly mayBeBan?: boolean;
}

/**
 * How a director knows that a VirtualService has served: from sampled client traffic, or from a probe through the VIP.
 * The status shows `None` for one that is not proven yet.
 */
export type Proof = 'Traffic' | 'Probe' | 'None';

/**
 * What clients really get, as opposed to what is configured. It is only reported, and changes nothing in the kernel.
 */
export interface Evidence {
  readonly servers: readonly ServerFault[];
  /** The real servers at their `upperThreshold`, each as the keys of its IPVS service and of itself. */
  readonly fullServers: readonly string[];
  /** By `formatObjectRef`, the most severe first. */
  readonly services: ReadonlyMap<string, ServiceFault>;
  /** By `formatObjectRef`. A VirtualService without an entry is not proven yet. */
  readonly proofs: ReadonlyMap<string, Proof>;
  /** A few services whose clients arrive at this host, and do not get as far as IPVS. */
  readonly servicesBlockedBeforeIpvs: readonly string[];
  /** Why the director cannot tell whether clients are served. */
  readonly samplingProblem: string | undefined;
  /** Whether conntrack drops packets because its table is full. IPVS never sees them. */
  readonly isConntrackFull: boolean;
  readonly capacity: {
    /** The kernel tables that are running out, such as conntrack or the SNAT source ports. */
    readonly shortages: readonly Shortage[];
    /** The used share of the SNAT source ports, for the real server that has the fewest left. */
    readonly sourcePortShare: number;
  };
}

export const noEvidence: Evidence = {
  servers: [],
  fullServers: [],
  services: new Map(),
  proofs: new Map(),
  servicesBlockedBeforeIpvs: [],
  samplingProblem: undefined,
  isConntrackFull: false,
  capacity: { shortages: [], sourcePortShare: 0 },
};

export const maxNamedInMessage = 3;

/** Summarises the faults of real servers as one fault for each VirtualService. */
export function describeFaults(servers: readonly ServerFault[]): Evidence['services'] {
  // A higher rank is worse. It is negative for a fault that the ban of one client may explain, unless that is an
  // outage.
  const rank = ({ isOutage, isTakenOut, extent }: ServerFault): number =>
    2 * Number(isOutage) + Number(isTakenOut !== true) - 2 * Number(extent?.mayBeBan === true);
  const worstFirst = servers.toSorted((a, b) => rank(b) - rank(a));
  const faults = new Map<string, ServiceFault>();
  for (const [key, serviceFaults] of Map.groupBy(worstFirst, ({ object }) => formatObjectRef(object))) {
    const [worst] = serviceFaults;
    if (worst === undefined) continue;
    const { object, service, reason, facts, isOutage } = worst;
    const similarFaults = serviceFaults.filter(
      (fault) => fault.service === service && fault.reason === reason && fault.facts.method === facts.method,
    );
    const names = similarFaults
      .slice(0, maxNamedInMessage)
      .map(({ realServer }) => realServer.replace(/:0$/, ''));
    const more = similarFaults.length > maxNamedInMessage ? ' and others' : '';
    const subject = `real server${similarFaults.length === 1 ? '' : 's'} ${names.join(', ')}${more}`;
    const message = [describeSymptom(worst, subject), ...describeExtent(worst), describeCauses(facts)].join(
      ' ',
    );
    faults.set(key, {
      object,
      service,
      reason,
      message,
      isOutage,
      ...(rank(worst) < 0 && { mayBeBan: true }),
    });
  }
  return faults;
}

function describeSymptom({ reason, clientTarget, facts, isTakenOut }: ServerFault, subject: string): string {
  const where = `${subject} (${facts.method})`;
  if (isTakenOut)
    return `New clients of ${clientTarget} go to the other servers, because connections are refused by the ${where}.`;
  switch (reason) {
    case 'NoResponse':
      return `Clients of ${clientTarget} arrive, but no response returns from the ${where}.`;
    case 'ConnectionsRefused':
      return `Clients of ${clientTarget} arrive, but are refused by the ${where}.`;
    case 'HandshakeIncomplete':
      return `Clients of ${clientTarget} arrive, but complete no connection to the ${where}.`;
    case 'EmptyResponses':
      return `Clients of ${clientTarget} connect, but get no data from the ${where}.`;
    case 'ResponsesStalled':
      return `Clients of ${clientTarget} connect, but give up before the responses of the ${where} are complete.`;
    case 'VipProbeFailed':
      return `The health check of the ${where} passes, but fails when it is sent through ${clientTarget}.`;
  }
}

function describeExtent({ extent }: ServerFault): readonly string[] {
  if (extent === undefined) return [];
  const { share, clients, clientCount, mayBeBan } = extent;
  const percent = share === 1 ? '100' : `about ${Math.min(90, 10 * Math.round(10 * share))}`;
  const from = clientCount === undefined ? '' : `, from ${formatCount(clientCount, 'client')}`;
  const named = clients.length === 0 ? '' : ` (${clients.join(', ')})`;
  const caveat =
    mayBeBan === true ? ['That address may be banned, or a proxy with many clients behind it.'] : [];
  return [`That affects ${percent} % of the sampled new connections${from}${named}.`, ...caveat];
}

export function describeSamplingProblem(problem: string): string {
  return `This director cannot tell whether clients are served. ${problem}`;
}

export const conntrackFullMessage =
  "This director's conntrack table is full, so the kernel drops new connections and health checks before IPVS sees " +
  'them. Raise net.netfilter.nf_conntrack_max.';

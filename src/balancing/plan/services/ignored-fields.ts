/**
 * This file warns of the settings that IPVS accepts together and then does not follow, according to net/netfilter/ipvs
 * of Linux 6.1. Each entry of `ignoredFields` has a test with packets in test/kernel/ignored-fields.test.ts.
 */
import {
  hasAdvisedWeights,
  requestedAddresses,
  schedulerTraits,
  type FieldPath,
  type RealServerResource,
  type SchedulerTraits,
  type VirtualServiceSpec,
} from '#api';
import { ipBits, ipFamily, type Reason } from '#base';
import {
  defaultDrainSettings,
  type DesiredRealServer,
  type ObjectProblem,
  type VirtualServicePlan,
} from '../types.ts';
import { networksOf } from './intercept-admission.ts';

interface Settings {
  readonly spec: VirtualServiceSpec;
  /**
   * How the scheduler treats weights. `Overload` means that the scheduler turns to further servers once the connections
   * of a server exceed its weight. `atWeightZero` says what happens to a client that is hashed to a server of weight 0:
   * it gets another server (`Skipped`), none (`Refused`), or another only with the fallback flag.
   */
  readonly traits: Partial<SchedulerTraits>;
  readonly hasUdp: boolean;
  readonly hasUpperThreshold: boolean;
  /**
   * The sets of RealServers that share clients: for each virtual port, those that have a weight. Backups form a set of
   * their own.
   */
  readonly competingServerSets: readonly (readonly RealServerResource['spec'][])[];
  /** The real servers of each IPVS service. */
  readonly serversByService: readonly (readonly DesiredRealServer[])[];
}

/** One combination of settings that IPVS does not follow, and the warning for it. */
interface IgnoredFieldRule {
  /** @default FieldIgnored */
  readonly reason?: Reason;
  readonly path: FieldPath;
  applies(settings: Settings): boolean;
  /** What happens, and the remedy. */
  describe(scheduler: string, isOnNode: boolean): string;
}

export const ignoredFields = {
  singleDestination: {
    reason: 'SingleDestination',
    path: ['scheduler'],
    applies: ({ spec, traits }) => traits.usesDestination === true && hasSingleDestination(spec),
    describe: (scheduler) =>
      `${scheduler} chooses by destination address and sees only one here, so it sends all clients to one real ` +
      'server while that can take them. Use wlc or mh, or list networks in spec.addresses for a transparent cache.',
  },
  udpNeverOpen: {
    path: ['scheduler'],
    applies: ({ spec, hasUdp }) => hasUdp && !spec.onePacket && ['sed', 'nq', 'ovf'].includes(spec.scheduler),
    describe: (scheduler) =>
      `${scheduler} counts only open connections, and IPVS counts no UDP flow as open, so one real server gets all ` +
      'UDP clients. Use wlc.',
  },
  udpNeverOverloads: {
    path: ['scheduler'],
    applies: ({ traits, hasUdp }) => hasUdp && traits.weight === 'Overload',
    describe: (scheduler) =>
      `${scheduler} adds a real server when open connections exceed the weight, and IPVS counts no UDP flow as open, ` +
      'so a busy destination stays on one server. Use wlc to spread it, or dh to keep it there.',
  },
  onePacketUncounted: {
    path: ['onePacket'],
    applies: ({ spec }) => spec.onePacket && ['lc', 'wlc', 'sed', 'nq', 'ovf'].includes(spec.scheduler),
    describe: (scheduler) =>
      `${scheduler} counts flows, and onePacket keeps none, so one real server gets all UDP datagrams. Use the scheduler wrr.`,
  },
  onePacketReplies: {
    reason: 'OnePacketAnswers',
    path: ['onePacket'],
    // NAT needs the connection entry of the request to translate its reply, and with `onePacket`, ip_vs_conn_put
    // expires that entry at once. Protocols without replies work, such as syslog. A UDP check that expects nothing
    // indicates such a protocol.
    applies: ({ spec: { onePacket, healthCheck, forwarding, sorryServer }, competingServerSets }) =>
      onePacket &&
      (healthCheck?.udp === undefined || healthCheck.udp.expect !== undefined) &&
      [...competingServerSets.flat(), sorryServer].some(
        (server) => server !== undefined && (server.forwarding ?? forwarding).method === 'NAT',
      ),
    describe: (_scheduler, isOnNode) =>
      'With NAT and onePacket, replies reach clients from the address of the real server, not from the virtual one, ' +
      `and most clients drop them. ${isOnNode ? 'Remove onePacket' : 'Use DR or TUN'}. If clients expect no reply, as with ` +
      'syslog, all is well, and a udp health check without "expect" ends this warning.',
  },
  onePacketLimit: {
    path: ['onePacket'],
    applies: ({ spec, hasUpperThreshold }) => spec.onePacket && hasUpperThreshold,
    describe: () =>
      'onePacket keeps no flows, so no real server ever reaches its upperThreshold. Remove one of the two.',
  },
  onePacketDrain: {
    path: ['drain', 'udpSeconds'],
    applies: ({ spec }) => spec.onePacket && spec.drain.udpSeconds > 0,
    describe: () =>
      'onePacket keeps no flows, so a draining real server loses its clients at once, despite drain.udpSeconds. ' +
      'Remove one of the two.',
  },
  mixedDrain: {
    path: ['drain', 'udpSeconds'],
    applies: ({ spec: { drain, portGrouping, ports }, hasUdp }) =>
      hasUdp &&
      drain.udpSeconds > 0 &&
      portGrouping === 'Together' &&
      ports.some(({ protocol }) => protocol !== 'UDP'),
    describe: () =>
      'With portGrouping Together, a real server leaves all ports at once, so its UDP flows drain as its connections ' +
      'do. Remove drain.udpSeconds, or use portGrouping Separate.',
  },
  noDrain: {
    path: ['drain'],
    applies: ({ spec: { drain }, traits }) =>
      traits.atWeightZero === 'Refused' &&
      (drain.udpSeconds > 0 || ![0, defaultDrainSettings.timeoutMs].includes(drain.timeoutSeconds * 1000)),
    describe: (scheduler) =>
      `${scheduler} cannot skip a draining real server, so that is removed at once, with its connections. Use lblc, ` +
      'or remove the times from drain.',
  },
  persistentLimit: {
    path: ['persistence'],
    applies: ({ spec, hasUpperThreshold }) => spec.persistence !== undefined && hasUpperThreshold,
    describe: () =>
      'With persistence, a returning client gets its real server even above the upperThreshold. Limit connections ' +
      'on the server, or replace persistence by the scheduler mh with mh-fallback.',
  },
  cachedLimit: {
    path: ['scheduler'],
    applies: ({ traits, hasUpperThreshold }) => traits.weight === 'Overload' && hasUpperThreshold,
    describe: (scheduler) =>
      `${scheduler} can send a known destination to its real server even above the upperThreshold. Write the limit as ` +
      'the weight instead.',
  },
  hashedLimit: {
    path: ['scheduler'],
    applies: ({ spec, traits, hasUpperThreshold }) =>
      hasUpperThreshold &&
      traits.atWeightZero !== 'Skipped' &&
      !spec.schedulerFlags.some((flag) => flag.endsWith('-fallback')),
    describe: (scheduler) =>
      `${scheduler} refuses the clients of a real server at its upperThreshold, even if others have room. ` +
      (scheduler === 'dh' ? 'Remove the upperThreshold.' : `Add ${scheduler}-fallback to schedulerFlags.`),
  },
  persistentPortHash: {
    path: ['schedulerFlags'],
    applies: ({ spec }) =>
      spec.persistence !== undefined && spec.schedulerFlags.some((flag) => flag.endsWith('-port')),
    describe: (scheduler) =>
      `With persistence, all connections of a client go to one real server, despite ${scheduler}-port. Remove one of the two.`,
  },
  persistentTargetPort: {
    path: ['portGrouping'],
    applies: ({ spec, serversByService }) =>
      ignoresTargetPorts(spec) && serversByService.flat().some(hasTargetPort),
    describe: () =>
      'With portGrouping Together and persistence, IPVS ignores the target port of the sorry server, and ' +
      'uses the virtual port. Let it listen on the virtual ports, or replace persistence by the scheduler mh.',
  },
  weights: {
    path: ['scheduler'],
    applies: ({ traits, competingServerSets }) =>
      traits.weight === 'Ignored' &&
      competingServerSets.some(
        (servers) => hasGroupWeights(servers) || new Set(servers.map(({ weight }) => weight)).size > 1,
      ),
    describe: (scheduler) =>
      `${scheduler} ignores weight and weightOf, so all real servers get the same share. Use ` +
      `${scheduler === 'dh' ? 'lblc' : `w${scheduler}`}, or remove these fields from the RealServers.`,
  },
  groups: {
    path: ['scheduler'],
    applies: ({ spec, competingServerSets }) =>
      ['sed', 'nq', 'fo'].includes(spec.scheduler) && competingServerSets.some(hasGroupWeights),
    describe: (scheduler) =>
      `${scheduler} gives a RealServer with weightOf Group no fixed share, so one server can get all clients. Use wlc or wrr.`,
  },
  slowStartSteps: {
    reason: 'SlowStartUnused',
    path: ['slowStart'],
    applies: ({ spec, competingServerSets }) =>
      (spec.slowStart?.durationSeconds ?? 0) > 0 &&
      !hasAdvisedWeights(spec) &&
      competingServerSets.flat().some(({ weight, weightOf }) => weight === 1 && weightOf === 'Server'),
    describe: () =>
      'IPVS has no weight between 0 and 1, so slowStart cannot lower a weight of 1. Multiply all weights by 100.',
  },
  buckets: {
    path: ['scheduler'],
    applies: ({ traits: { tableSize = Infinity }, serversByService }) =>
      serversByService.some(({ length }) => length > tableSize),
    describe: (scheduler) =>
      `${scheduler} has room for 256 real servers, and the others get no clients. Use mh.`,
  },
} satisfies Record<string, IgnoredFieldRule>;

/** @param served the RealServers that the VirtualService uses */
export function warnOfIgnoredFields(
  { resource: { spec }, owner, services }: VirtualServicePlan,
  served: readonly RealServerResource[],
): readonly ObjectProblem[] {
  const weighted = served.map((realServer) => realServer.spec).filter(({ weight }) => weight > 0);
  const settings: Settings = {
    spec,
    traits: schedulerTraits(spec.scheduler) ?? {},
    hasUdp: spec.ports.some(({ protocol }) => protocol === 'UDP'),
    hasUpperThreshold: weighted.some(({ upperThreshold }) => upperThreshold > 0),
    competingServerSets: spec.ports.flatMap(({ name }) => [
      ...Map.groupBy(
        weighted.filter((server) => servesPort(server, name)),
        ({ backup }) => backup === true,
      ).values(),
    ]),
    serversByService: services.map(({ service }) => [...service.realServers.values()]),
  };
  return Object.values<IgnoredFieldRule>(ignoredFields)
    .filter((rule) => rule.applies(settings))
    .map((rule) => ({
      object: owner,
      path: ['spec', ...rule.path],
      reason: rule.reason ?? 'FieldIgnored',
      message: rule.describe(
        spec.scheduler,
        services.some(({ service }) => service.isOnNode),
      ),
    }));
}

/**
 * Whether IPVS would ignore the ports of the real servers. With persistence, ip_vs_sched_persist translates only the
 * port of the service, and a service for a firewall mark has none.
 */
export function ignoresTargetPorts({ portGrouping, persistence }: VirtualServiceSpec): boolean {
  return portGrouping === 'Together' && persistence !== undefined;
}

/**
 * Whether a server has a port of its own. Port 0 keeps the port of the packet, and an entry with `refuses` is no
 * server.
 */
export function hasTargetPort({ key, refuses }: DesiredRealServer): boolean {
  return key.port !== 0 && refuses !== true;
}

function servesPort(
  { virtualServiceRef, ports }: RealServerResource['spec'],
  name: string | undefined,
): boolean {
  const isListed = ports.length === 0 || ports.some((port) => (port.name ?? name) === name);
  return isListed && (virtualServiceRef?.port ?? name) === name;
}

function hasGroupWeights(competitors: readonly RealServerResource['spec'][]): boolean {
  return competitors.length > 1 && competitors.some(({ weightOf }) => weightOf === 'Group');
}

function hasSingleDestination(spec: VirtualServiceSpec): boolean {
  return (['IPv4', 'IPv6'] as const).some((family) => {
    const vipCount = requestedAddresses(spec).filter((request) => request.family === family).length;
    if (vipCount > 0) return vipCount === 1 || spec.portGrouping === 'Separate';
    const networks = networksOf(spec).filter(({ address }) => ipFamily(address) === family);
    return networks.length === 1 && networks[0]?.prefixLength === ipBits(family);
  });
}

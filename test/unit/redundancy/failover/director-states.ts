/** Lists the states of a director, and finds what its keepalived advertises in each. */
import { defaultFailover } from '#api';
import { parseCidr } from '#base';
import { ReportExchange } from '#peers';
import { Election } from '../../../../src/redundancy/failover/election/election.ts';
import { formatKeepalivedConfiguration } from '../../../../src/redundancy/failover/keepalived/keepalived-configuration.ts';

const serviceCount = 12;
const [instanceId, preferenceId] = [77, 205];

const dimensions = {
  role: ['newcomer', 'backup', 'master', 'busy master'],
  place: ['plain', 'home', 'priority', 'cordoned', 'home beside a cordoned one', 'without a subnet'],
  /** The number of lost services, or what has become of all. */
  servers: [0, 1, 2, 3, 5, 9, 'sorry', 'silent', 'refusing'],
  scripts: [0, 1, 5, 'required'],
  /** The interfaces of the VIPs. VRRP runs on eth0, and one with "!" has no link. */
  links: ['eth0', 'eth1', '!eth1', 'eth0 !eth1', 'eth1 !eth2', '!eth1 !eth2', 'eth0 !a !b !c !d !e !f !g'],
  /** `behind` cannot write keepalived's configuration, and `down` has died in that state. */
  process: ['running', 'isolated', 'behind', 'down', 'drained', 'joining'],
} as const;

export type State = { readonly [Name in keyof typeof dimensions]: (typeof dimensions)[Name][number] };

export const plainState: State = {
  role: 'backup',
  place: 'plain',
  servers: 0,
  scripts: 0,
  links: 'eth0',
  process: 'running',
};

export const listStates = (): readonly State[] =>
  Object.entries(dimensions).reduce(
    (states, [name, values]) =>
      states.flatMap((state) => values.map((value) => ({ ...state, [name]: value }))),
    [{}],
  );

const vrrpInterface = { device: 'eth0', ip: '192.0.2.1', network: '192.0.2.0/24', others: ['192.0.2.2'] };
const files = { alive: 'alive', preempt: 'preempt', healthy: 'healthy', weightPrefix: 'weight-' };
const configuration = defaultFailover();

/** The report of a healthy director that is in the subnet of the VIPs. */
const reportOfPeer = (() => {
  let sent;
  new ReportExchange({ send: (bytes) => (sent = bytes) }, 'networks', { monotonicMs: () => 0 }).publish({
    subnets: [`${instanceId} 203.0.113.0/24 203.0.113.1`],
    ranks: [`${instanceId} 0 0`],
  });
  return new Map([['192.0.2.2', sent]]);
})();

/** A real `Election` on a host in this state. `tick` lets it observe and write its weight. */
export function openDirector(first: State) {
  const devices = first.links.replaceAll('!', '').split(' ');
  const addresses = Array.from({ length: serviceCount }, (_, index) => ({
    ip: `203.0.113.${index + 1}`,
    // The last services are lost last, and are on the first interface.
    device: devices[Math.min(serviceCount - 1 - index, devices.length - 1)],
  }));
  const preference = { virtualRouterId: preferenceId, priority: 150, preempts: true };
  const instance = {
    virtualRouterId: instanceId,
    isPreferred: first.place.startsWith('home'),
    addresses,
    ...(first.place === 'priority' && { preference }),
  };
  const mastered = [preferenceId, ...(first.role.endsWith('master') ? [instanceId] : [])];
  const host = mastered.map((id) => ({ ip: `169.254.77.${id}`, device: 'lo' }));
  const cordon = { cordoned: 'Own', 'home beside a cordoned one': 'Other' }[first.place];
  const weights = new Map<number, number>();
  const router = {
    instances: [instance],
    configuredInstances: [first.process === 'joining' ? { ...instance, addresses: [] } : instance],
    peers: { vrrpInterface },
    joinGuard: { reconcile() {}, isWithheld: () => false },
    keepalived: { isElecting: true, writeWeight: (id, weight) => weights.set(id, weight) },
    policy: { configuration, addressPools: [], findCordon: () => cordon },
    observeHeldAddresses: () => [],
  };
  const isDistant = first.place === 'without a subnet';
  let nowMs = 0;
  const election = new Election(
    router,
    { size: serviceCount, has: () => true },
    {
      configuration,
      hostNetwork: { observeAddresses: () => host, announceVips() {} },
      clock: { monotonicMs: () => nowMs },
      peers: isDistant
        ? { send() {}, lastMessagesOf: (kind) => (kind === 'networks' ? reportOfPeer : new Map()) }
        : undefined,
    },
  );
  const text = formatKeepalivedConfiguration(configuration, vrrpInterface, [instance], files);
  return {
    election,
    tick(atMs: number, state = first): void {
      nowMs = atMs;
      const facts = describeFacts(state, addresses);
      election.observe(facts, facts.canServe && state.process !== 'behind');
      election.writePriorityWeights(facts);
    },
    /** @param state as keepalived sees it */
    advertise: (state = first): number =>
      addKeepalivedTerms(text, weights.get(instanceId), {
        scripts: {
          director: ['running', 'joining'].includes(state.process),
          home: election.mayPreempt && state.process !== 'down',
        },
        hasLink: (name) => !state.links.includes(`!${name}`),
      }),
  };
}

const ownSubnets = [parseCidr('192.0.2.0/24')];

function describeFacts({ role, servers, scripts, links, process }: State, addresses) {
  return {
    canServe: process !== 'isolated' && process !== 'drained',
    unfitReason: process === 'isolated' ? 'Isolated' : undefined,
    isDrained: process === 'drained',
    hasClients: role === 'busy master',
    hasConnections: true,
    hasLink: (name) => !links.includes(`!${name}`),
    uplinks: [{ name: 'eth0', subnets: ownSubnets }],
    services: addresses.map(({ ip }, index) => {
      const isLost = typeof servers === 'string' || index < servers;
      return {
        name: ip,
        vips: [ip],
        hasNoWorkingServer: isLost,
        hasFallback: servers === 'sorry',
        hasServerInUse: !isLost || servers === 'sorry' || servers === 'silent',
        intervalMs: 2000,
        detectionMs: 9000,
      };
    }),
    failingScripts:
      scripts === 'required' ? [{ weight: 0 }] : Array.from({ length: scripts }, () => ({ weight: -1 })),
  };
}

/**
 * Computes a priority from keepalived.conf, as keepalived.conf(5) describes under "track_script", "track_interface" and
 * "track_file".
 * @returns 0 for the state FAULT
 */
function addKeepalivedTerms(text: string, fileWeight: number, { scripts, hasLink }): number {
  if (fileWeight <= -254) return 0;
  const [instance] = text.split(/^vrrp_instance /m).slice(1);
  let priority = Number(/^ +priority (\d+)/m.exec(instance)[1]) + fileWeight;
  for (const [, name, written] of text.matchAll(/^vrrp_script (\w+) \{[^}]*weight (-?\d+)/gm)) {
    const weight = Number(written);
    if (scripts[name] === weight > 0) priority += weight;
  }
  const [, tracked = ''] = /track_interface \{([^}]*)\}/.exec(instance) ?? [];
  for (const [, name, weight] of tracked.matchAll(/(\S+) weight (-\d+)/g))
    if (!hasLink(name)) priority += Number(weight);
  return Math.max(1, Math.min(254, priority));
}

/** Returns the priority and its reason once a state has lasted. A newcomer has had it for less than the preempt delay. */
export function settle(state: State): { readonly priority: number; readonly reason: string | undefined } {
  const director = openDirector(state);
  for (const atMs of [0, state.role === 'newcomer' ? 20_000 : 70_000]) director.tick(atMs);
  return { priority: director.advertise(), reason: director.election.rankReason };
}

/** Where today's build differs from a release. Any other difference fails a test. */
import { refuseOpening } from './kept-out.ts';
import type { Outcome } from './outcomes/compare-outcomes.ts';
import type { Release } from './releases.ts';

/** There is no third ground. Only a security fix may refuse what a release served. */
export const grounds = ['corrected result', 'security fix'] as const;

interface Exception {
  readonly releases: readonly Release[];
  readonly ground: (typeof grounds)[number];
  readonly why: string;
}

const [v020, v030, v040] = ['ca8c528', '084eba8', '4448d51'] as const;
const [v050, v060, v070] = ['553a870', '6caaf15', 'd481414'] as const;

/** `setUp` names a test in `outcomes`, and `was` is the part of its outcome that those releases had instead. */
export const outcomeExceptions: readonly (Exception & { readonly setUp: string; readonly was: Outcome })[] = [
  {
    setUp: 'a server that hangs under wrr',
    releases: [v070],
    was: { isAvoided: false },
    ground: 'corrected result',
    why: 'A server with a backlog kept its full share, and its clients timed out. slowStart restores the exact shares.',
  },
  {
    setUp: 'a drained backup beside a master whose checks are lost',
    releases: [v070],
    was: { isServed: false },
    ground: 'corrected result',
    why: 'The drained director took the VIP, and refused all clients.',
  },
  ...(
    [
      ['a drained master beside a backup that is cut off from the servers', { keepsNat: true }],
      ['an upgraded backup that is cut off, beside a master whose checks are lost', { isServed: true }],
    ] as const
  ).map(([setUp, was]) => ({
    setUp,
    releases: [v070],
    was,
    ground: 'corrected result' as const,
    why: 'A backup whose checks are dropped looks the same, and left all clients to a drained master, unlike 0.6.0.',
  })),
  {
    setUp: 'a server that admits only clients, beside one that restarts',
    releases: [v070],
    was: { isHealthyServerOut: true },
    ground: 'corrected result',
    why: "A server that had refused only the director's probe stayed out for good.",
  },
  {
    setUp: 'a worker that accepts a single connection',
    releases: [v060],
    was: { isServed: true },
    ground: 'corrected result',
    why: "Clients were refused by a crashed server. The probes that prevent this use up a worker's single connection.",
  },
  {
    setUp: 'a login on a listener, and an address for the cluster alone',
    releases: [v070],
    was: { behindLogin: true, insideCluster: true },
    ground: 'security fix',
    why: 'The fields filters and routability were ignored, so clients were served whom they keep out.',
  },
  {
    setUp: 'an allow-list of pairs in nft',
    releases: [v060, v070],
    was: { stranger: true },
    ground: 'security fix',
    why: 'The director took the pairs of address and port for ports, and opened the listed port to everybody.',
  },
  {
    setUp: 'a ban of nft that iptables lists as a catch-all',
    releases: [v060, v070],
    was: { stranger: true },
    ground: 'security fix',
    why: 'iptables prints the rule without its condition, so the director passed it like the end of a firewall.',
  },
  ...['an allow-list without a port', 'an allow-list in a chain'].map((setUp) => ({
    setUp,
    releases: [v050],
    was: { stranger: true },
    ground: 'security fix' as const,
    why: "The director opened an allow-list to everybody unless it named a service's port.",
  })),
  {
    setUp: 'an allow-list named like a chain of kube-proxy',
    releases: [v060],
    was: { stranger: true },
    ground: 'security fix',
    why: "The director took every chain that begins with KUBE- for kube-proxy's, and opened its ports to everybody.",
  },
  {
    setUp: 'an allow-list in a set of nft',
    releases: [v060],
    was: { stranger: true },
    ground: 'security fix',
    why: 'iptables prints the rule without its set, so the director took the port for open to everybody.',
  },
  {
    setUp: 'a VIP that has left its pool',
    releases: [v060],
    was: { isServed: false },
    ground: 'corrected result',
    why: 'The manual said that it is still served, but nobody announced it.',
  },
  {
    setUp: 'working servers that drop all checks',
    releases: [v060],
    was: { usesServersBesideBackup: true },
    ground: 'corrected result',
    why: 'A site that has died looks the same, and its backup never served.',
  },
  {
    setUp: 'several UDP ports with udpSeconds',
    releases: [v060],
    was: { flow: 'moves' },
    ground: 'corrected result',
    why: 'A restart of the checked program ended the calls on the other ports, which 0.5.0 kept.',
  },
  {
    setUp: 'a repeated SYN beside FTP',
    releases: [v060],
    was: { served: 2 },
    ground: 'corrected result',
    why: 'The sysctl that moved this client also refused FTP transfers, which 0.5.0 served.',
  },
  {
    setUp: 'a drained director that is a DR server',
    releases: [v060],
    was: { director2: 0, failed: 4 },
    ground: 'corrected result',
    why: 'It refused the clients that the master sent to its server.',
  },
  {
    setUp: 'one of two UDP servers, with a closed check port',
    releases: [v040, v050],
    was: { flow: 'stays' },
    ground: 'corrected result',
    why: 'A crashed server looks the same, and kept its flows for drain.udpSeconds.',
  },
  {
    setUp: 'TUN becomes DR under a busy connection',
    releases: [v040, v050],
    was: { isConnected: true, served: 0 },
    ground: 'corrected result',
    why: 'The older connection made all new clients fail.',
  },
  {
    setUp: 'a sorry server under Remove',
    releases: [v040, v050],
    was: { isConnected: true },
    ground: 'corrected result',
    why: 'A standby database kept its writers after the primary had returned.',
  },
  {
    setUp: 'DR pods on both directors',
    releases: [v040, v050],
    was: { servers: 1 },
    ground: 'corrected result',
    why: 'In a cluster, the master took all other directors for silent.',
  },
  ...[
    'DR pods that have the VIP before the directors',
    'a DR pod that has the VIP before the only director',
  ].map((setUp) => ({
    setUp,
    releases: [v040, v050],
    was: { failed: 8, servers: 0 },
    ground: 'corrected result' as const,
    why: 'The director took the VIP on lo for an address of its host.',
  })),
  {
    setUp: 'an inserted ACCEPT',
    releases: [v020, v030, v040],
    was: { outsideRanges: true },
    ground: 'security fix',
    why: "Opening a port ahead of the director's rules turned the source ranges off.",
  },
  ...(
    [
      [{ NAT: false }, [v020, v030, v040]],
      [{ DR: false }, [v040]],
    ] as const
  ).map(([was, releases]) => ({
    setUp: 'a closing rule for one interface beside Docker',
    releases,
    was,
    ground: 'corrected result' as const,
    why: 'Only a bare DROP or REJECT counted as the closing rule.',
  })),
  ...['NAT beside an input chain and masquerade', 'NAT on a router that masquerades'].map((setUp) => ({
    setUp,
    releases: [v040],
    was: { seenAs: '198.51.100.1' },
    ground: 'corrected result' as const,
    why: "The director turned tracking on, and the host's masquerade then hid the clients.",
  })),
  {
    setUp: 'a target port of grouped sticky ports',
    releases: [v020, v030, v040],
    was: { isServed: false },
    ground: 'corrected result',
    why: 'Clients were sent to the virtual port instead of the target port.',
  },
  {
    setUp: 'bans',
    releases: [v020, v030],
    was: { 'bannedLater at plain': true, 'bannedLater at ranged': true, 'bannedLater at open': true },
    ground: 'security fix',
    why: "A ban had no effect if it was appended behind the director's rules.",
  },
  {
    setUp: 'bans',
    releases: [v030],
    was: { 'bannedBefore at ranged': true, 'bannedBefore at open': true },
    ground: 'security fix',
    why: "Source ranges turned the host's firewall off.",
  },
  {
    setUp: 'a Service with source ranges',
    releases: [v030],
    was: { bannedClient: true },
    ground: 'security fix',
    why: "Source ranges turned the host's firewall off.",
  },
  {
    setUp: 'a Service with source ranges',
    releases: [v020],
    was: { pod: true, director: true },
    ground: 'security fix',
    why: 'Clients outside the ranges were served.',
  },
  {
    setUp: 'a Service with source ranges',
    releases: [v020],
    was: { idleSeconds: 900 },
    ground: 'corrected result',
    why: 'Idle connections ended before their first keep-alive.',
  },
  {
    setUp: 'source ranges on a high UDP port',
    releases: [v020, v030],
    was: { outsideRanges: true },
    ground: 'security fix',
    why: 'Source ranges had no effect on UDP ports 32768 to 60999.',
  },
  {
    setUp: 'new source ranges while iptables is locked',
    releases: [v020, v030],
    was: { outsideRanges: true },
    ground: 'security fix',
    why: 'A new service served every client until its rules could be written.',
  },
  {
    setUp: 'a ban of new connections beside Docker',
    releases: [v020, v030],
    was: { banned: true },
    ground: 'security fix',
    why: 'Packets for DR servers were untracked, so the ban did not match.',
  },
  {
    setUp: 'NAT behind a stateful nftables firewall',
    releases: [v030],
    was: { seenAs: 'nobody' },
    ground: 'corrected result',
    why: 'The firewall dropped the responses as invalid.',
  },
  ...['a firewall that accepts NEW', 'a firewall that drops UNTRACKED'].map((setUp) => ({
    setUp,
    releases: [v030],
    was: { masters: 2, hasSync: false },
    ground: 'corrected result' as const,
    why: 'The firewall dropped untracked adverts.',
  })),
  {
    setUp: 'adverts that have passed a router',
    releases: [v020],
    was: { masters: 1 },
    ground: 'security fix',
    why: 'A forged advert from any network could take the VIPs down.',
  },
  {
    setUp: "a container's published port",
    releases: [v020],
    was: { atVip: 'server2' },
    ground: 'security fix',
    why: "Any container could take a VIP's clients.",
  },
  {
    setUp: 'a link-local gateway on the second interface',
    releases: [v020],
    was: { isServed: false },
    ground: 'corrected result',
    why: 'The address was on the uplink.',
  },
  {
    setUp: 'an L2 VIP outside the subnets',
    releases: [v020],
    was: { byArp: false },
    ground: 'corrected result',
    why: 'The pool asked for an announcement, and got none.',
  },
  {
    setUp: 'directors that are DR servers',
    releases: [v020],
    was: { servers: 1 },
    ground: 'corrected result',
    why: 'A healthy real server got no clients.',
  },
  {
    setUp: 'routes of two Gateways',
    releases: [v030],
    was: { served: 31 },
    ground: 'corrected result',
    why: 'A quota refused routes that harmed no other namespace.',
  },
  {
    setUp: 'many connections of one client',
    releases: [v020],
    was: { accepted: 2300 },
    ground: 'security fix',
    why: 'One client could take all connections of a switch.',
  },
  {
    setUp: 'many connections of one client',
    releases: [v030],
    was: { accepted: 2000 },
    ground: 'corrected result',
    why: 'An idle switch refused a CDN or a large NAT.',
  },
  {
    setUp: 'raw UTF-8 over HTTP/2',
    releases: [v020],
    was: { inPath: 200 },
    ground: 'security fix',
    why: 'Such a path missed its rule, and reached a wider one.',
  },
  {
    setUp: "a paused upload beside another namespace's GRPCRoute",
    releases: [v020],
    was: { isServed: true },
    ground: 'security fix',
    why: "One tenant could remove all others' protection from slow clients.",
  },
  {
    setUp: 'Ingresses of ingress-nginx',
    releases: [v030],
    was: {
      'pattern.org/api/users': 200,
      'pattern.org/API/users': 200,
      'text.org/admin.php': 200,
      'certificate.org/page': 200,
      'snippet.org/private': 200,
      'alias.wild.org/': 200,
      passesForgedHeader: true,
    },
    ground: 'security fix',
    why: 'Servers got what ingress-nginx withholds from them.',
  },
  {
    setUp: 'Ingresses of ingress-nginx',
    releases: [v030],
    was: { 'harmless.org/': 500, 'moved.org/': 200 },
    ground: 'corrected result',
    why: 'An annotation closed its Ingress without need, or was misread.',
  },
  {
    setUp: 'Ingresses of ingress-nginx',
    releases: [v040],
    was: {
      'overlap.org/shop/admin/users': 200,
      'case.org/PUBLIC': 200,
      'unsupported.org/admin/reports/today': 200,
    },
    ground: 'security fix',
    why: 'The order of nginx gave an open path what 0.3.0 protected.',
  },
  {
    setUp: 'many connections of one TLSRoute',
    releases: [v020, v030, v040],
    was: { isAnyRefused: false },
    ground: 'security fix',
    why: "One tenant's hung server could take all connections of a switch.",
  },
  {
    setUp: 'many open requests of one backend',
    releases: [v020, v030],
    was: { isAnyRefused: false },
    ground: 'security fix',
    why: "One tenant's hung server could take all connections of a switch.",
  },
];

for (const exception of outcomeExceptions) refuseOpening(exception);

/** An ID is `ENTRY` or `ENTRY: FACT` of the recorded surface, as the failing test prints it. `*` stands for any text. */
export const surfaceExceptions: readonly (Exception & { readonly ids: readonly string[] })[] = [
  {
    releases: ['0579a42', v020],
    ids: ['helm values.switch.maxConnectionsPerClient: default'],
    ground: 'security fix',
    why: 'One client could take all connections of a switch.',
  },
  {
    releases: [v030],
    ids: ['helm values.switch.maxConnectionsPerClient: default'],
    ground: 'corrected result',
    why: 'An idle switch refused a CDN or a large NAT.',
  },
  {
    releases: ['d7cb47d', '0579a42', v020, v030, v040],
    ids: ['helm values.apiServer.ports: default'],
    ground: 'corrected result',
    why: "The controller's NetworkPolicy kept it from the API server of MicroK8s.",
  },
  {
    releases: ['d7cb47d', '0579a42', v020, v030, v040],
    ids: ['command *drain --namespace: default', 'command weights --namespace: default'],
    ground: 'corrected result',
    why: 'The help named the namespace "default", although the commands use that of the context first.',
  },
  {
    releases: [v020, v030, v040],
    ids: [
      'helm values.controller.resources.requests: default',
      'helm values.director.resources.requests: default',
    ],
    ground: 'corrected result',
    why: 'A small cluster reserved several times what it uses. The limits are the same.',
  },
];

/** What 0.2.0 already lacked of the two builds of 0.1.0. Going back would break the later releases. */
export const releasedChanges: Partial<Record<Release, readonly string[]>> = {
  d7cb47d: [
    'helm values.controller.resources.requests: default',
    'crd RealServer.spec.ports: rules',
    'crd RealServerSlice.spec.ports: rules',
    'crd VirtualService.spec.ports: rules',
    'helm values.monitoring.prometheusRule.disabled[]: pattern',
    'crd VirtualService.spec.ports: list-*',
    'crd VirtualService.spec.ports[].protocol: default',
    'crd VirtualService.spec.weightPolicy.metrics.endpoint: rules',
    'crd *.healthCheck: rules',
    'crd RealServer.spec: rules',
    'crd VirtualService.spec: rules',
    'word PoolShrunk',
    'word AddressQuarantined',
    'word Base',
    'word FadingToBase',
    'output weights.verdict.reason: enum',
    'word CordonedButReady',
    'word TerminatingButReady',
    'word DeadlineMismatch',
    'word HealthCheckPortNotServed',
  ],
  '0579a42': [
    'helm values.controller.resources.requests: default',
    'helm values.director.keepalived.resources.requests: default',
    'helm values.switch.resources.requests: default',
    'manifest GRPCRoute.spec.rules[].matches[].method.*: x-lvs-form',
    'manifest HTTPRoute.spec.rules[].matches[].path.value: x-lvs-form',
    'crd RealServer.spec.ports: rules',
    'crd RealServerSlice.spec.ports: rules',
    'crd VirtualService.spec.ports: rules',
    'helm values.switch.maxConnections: default',
    'word HTTPRouteRequestTimeout',
    'word HTTPRouteBackendTimeout',
    'helm values.monitoring.prometheusRule.disabled[]: pattern',
  ],
};

/**
 * What to do about each reason, as docs/guides/troubleshooting.md says at more length. A reason is missing here if its
 * message always says what to do, as those of invalid fields do. Each row has the reasons that share a remedy.
 */
const table: readonly (readonly [reasons: string, remedy: string])[] = [
  // Addresses
  [
    'NoDefaultPool NamespaceNotAdmitted AddressNotAssigned',
    'Name an AddressPool that admits the namespace, or give one "default: true". Create it if there is none.',
  ],
  ['PoolNotFound', 'Correct the name of the AddressPool, or create it.'],
  ['PoolExhausted', 'Add addresses to the pool.'],
  ['NamespaceLimitReached', 'Share a VIP, or raise maxAddressesPerNamespace of the pool.'],
  [
    'AddressNotKept AddressNotInPool AddressNotUsable OutsidePool',
    'Add the address to a pool that admits the namespace, or ask for another VIP.',
  ],
  ['AddressNotFree', 'Wait until the previous owner has released the address, or ask for another VIP.'],
  ['AddressTaken', 'Ask for another VIP, or have its owner set shareAddressesWith.'],
  ['AddressReserved', 'Ask for another VIP.'],
  [
    'AddressInUse ClaimedByAnotherHost HeldByAnotherHost',
    'A DR or TUN server must keep the VIP, but not announce it. Remove it from any other host, or ask for another VIP. Behind proxy ARP, set "addressCheck: Off".',
  ],
  [
    'AddressNotHeld',
    'Give the VRRP master the same objects and networks, or let allowedNodes select a director.',
  ],
  ['NoUplinkForAddress', "Add the VIP's network to uplinks[].cidrs in the director's configuration."],
  ['AddressCaptured', 'Remove the VIP from the externalIPs of the other Service.'],
  ['AddressClosed', 'Correct the source ranges. They need a network of each family of the VIPs.'],
  ['Conflicted', 'Change the address, port or hostname of one of the two.'],
  ['TooManyEntries', 'Use fewer VIPs, ports or servers, or endPort with "portGrouping: Together".'],
  ['NameTaken', 'Delete the hand-written object of that name, or rename this one.'],
  [
    'NoClass',
    'Set our loadBalancerClass by changing the type to ClusterIP and back, or set the chart value services.withoutClass.',
  ],
  ['OtherClass', 'If lvs-operator should serve it, create it again with our class.'],
  ['ClassNotFound', 'Correct gatewayClassName, or create the GatewayClass.'],
  // Directors and the controller
  [
    'NoDirectors',
    'Set the chart value director.nodes, or label a node: kubectl label node NODE networking.lvs-operator.io/director=',
  ],
  [
    'DirectorAbsent Silent NodeNotReady',
    "Check the node and the director's pod. Remove the director label from a node that stays away.",
  ],
  ['ImageNotPulled', 'Check the name of the image, and that the node can reach its registry.'],
  ['Crashing NotStarted NotScheduled NoPod', "Read the events and the log of the director's pod."],
  ['DirectorsPending', 'Inspect the named directors, and read their logs.'],
  [
    'DirectorsInMaintenance Maintenance',
    'When the work is done, run "lvs-operator undrain director", in a cluster with the name of its node.',
  ],
  ['ControllerSilent NotReconciled', "Check the controller's pods and their logs."],
  ['Uninstalled', 'Install the chart again.'],
  [
    'EndpointsNotStored AddressNotStored WriteRefused',
    'Remove what blocks the controller: a quota, an admission policy, a webhook or a missing permission.',
  ],
  ['NotRunning', 'Start it, and read its log for why it ended.'],
  ['RestartNeeded', 'Run "systemctl restart lvs-operator-director". Open connections continue.'],
  ['ConfigurationInvalid', 'Correct the file before the director restarts.'],
  ['NotResponding', 'Check whether the process hangs or lacks CPU time.'],
  ['StatusStale', 'Check whether the process runs or hangs, and whether its disk is full or read-only.'],
  ['WriteFailed', 'Check whether the disk of the state directory is full or read-only.'],
  ['NetworkUnavailable', "Check the network plug-in on the director's node."],
  ['NoLink NoUplink MostServersFail', "Check the director's links and routes."],
  [
    'NoBGPSession SessionDown',
    'Compare the BGPPeer with the router: addresses, AS numbers, password and BFD. "inspect director" has the last error.',
  ],
  ['NoElection', "Check keepalived and the link of the VRRP interface. The director's log has the details."],
  ['EntriesRewritten', 'Stop the other program, or make it leave these services alone.'],
  ['ProbesLate NotAskedYet', 'If this lasts, give the director more CPU time.'],
  [
    'LVS_IPVS_UNAVAILABLE LVS_SCHEDULER_UNAVAILABLE SchedulerUnavailable',
    'Load the kernel module on the host. "lvs-operator doctor" lists those that are missing.',
  ],
  ['LVS_KERNEL_PERMISSION', 'Grant CAP_NET_ADMIN in the initial user namespace.'],
  ['LVS_LEDGER_LOCKED', 'Stop the other director in this network namespace.'],
  ['LVS_SYSCTL_READ_ONLY', "Mount the host's /proc/sys/net and set sysctlRoot, or set the values yourself."],
  ['LVS_NETFILTER_UNAVAILABLE', 'Install iptables, or choose its variant with the setting "netfilter".'],
  // Real servers
  [
    'NoRealServers',
    'If its servers are drained, run "lvs-operator undrain" for one. Otherwise check that a RealServer of this namespace names it in virtualServiceRef, and has a ready server with a weight.',
  ],
  ['NoReadyPods', 'Find out why the pods are not ready: kubectl describe pod NAME'],
  ['NoMatchingPods', 'Compare the selector with "kubectl get pods --show-labels".'],
  ['ServiceNotFound NoEndpoints', 'Check the name and the selector of the Service, and its EndpointSlices.'],
  [
    'RealServerNotAllowed EndpointsRefused',
    "Add the address to realServerCIDRs of the AddressPool, or ask the pool's administrator to.",
  ],
  ['AddressOfPodNetwork', 'Correct the EndpointSlice. In a RealServer, use podSelector.'],
  ['ForeignPodAddress', 'Use another address. This one is never served.'],
  ['ControlPort', 'Use another port, or list this one in allowedControlPorts of an AddressPool.'],
  ['AddressFamilyMismatch', "Add a VIP of the server's family, or use TUN."],
  [
    'PortMissing PortRemapImpossible',
    'Align the names and numbers of the ports. Only NAT can translate them.',
  ],
  ['PodsNotServed', 'Use a tunnel to nodes that directors cannot reach directly.'],
  ['ClientsBesideServers', 'Use SNAT, DR or TUN.'],
  [
    'StaleMetrics FewFreshMetrics',
    'Check the source of the metrics. "lvs-operator weights explain" has details.',
  ],
  ['NoConnectionReadings', 'Open port 9441 of the directors to the controller.'],
  // Clients
  [
    'NoResponse ConnectionsRefused HandshakeIncomplete EmptyResponses ResponsesStalled VipProbeFailed',
    'Check what the message names, in that order. If these clients are meant to fail, list the reason in ignoredClientFaults.',
  ],
  ['NotObserved', 'Do what the message says. Forwarding and health checks are not affected.'],
  [
    'ConntrackFull ConntrackNearlyFull ConntrackLimitLow',
    'Run "sysctl net.netfilter.nf_conntrack_max=N" with a higher N, and make that permanent.',
  ],
  ['SourcePortsLow', 'Add real servers, or give them more addresses or ports.'],
  ['HashTableSmall', 'Set conn_tab_bits as the message says, then drain and reboot the host.'],
  // Health checks
  ['HealthCheckThroughNat', 'Set "through: realServer".'],
  ['HealthCheckPort', 'Set healthCheck.port.'],
  ['Degraded QuorumLost SorryServer NoneUp HealthIgnored', 'Restore the failing real servers.'],
  ['ConnectionRefused', 'Start the application, or correct the port of the server or of its health check.'],
  [
    'ConnectTimeout HostUnreachable NoRoute ConnectFailed',
    "Check that the server is up, and that routes and firewalls admit the director's address.",
  ],
  ['AnswerTimeout', "Check the server's load, or raise timeoutSeconds of the health check."],
  [
    'ConnectionReset ClosedEarly AnswerMalformed TlsFailed',
    'Check that the port speaks the protocol of the health check, with or without TLS.',
  ],
  [
    'AnswerTooLarge AnswerUnexpected StatusUnexpected BodyUnexpected NotServing ServiceUnknown',
    "Repeat the health check by hand from a director's host, and read the response and the server's log.",
  ],
  [
    'CertificateExpired CertificateUntrusted CertificateNameMismatch',
    "Renew the server's certificate, or set caBundle and serverName of the health check.",
  ],
  ['ScriptFailed ScriptTimeout TrackedScriptFails', 'Run the script by hand, as its user.'],
  ['HookFailed', 'Run "lvs-operator doctor", and the script by hand. A restart repeats a failed VRRP hook.'],
  ['RouteFailed', 'Correct virtualRouting, or the interface or gateway that it names.'],
  ['DeviceManaged', 'Tell the network manager of that node to leave the interfaces lvs* alone.'],
  ['ScriptRefused', 'Run "lvs-operator doctor" on that host.'],
  ['Flapping', 'Find out why it fails repeatedly. It returns a minute after its last failure.'],
  ['CheckReferenceDenied', 'Let the directors read the Secret, ConfigMap or file.'],
  // Gateways and routes
  ['Pending', 'If this lasts, check the logs of the directors and, for HTTP or TLS, of the L7 switch.'],
  ['NoResources', 'Check that a director and, for HTTP or TLS, an L7 switch are ready.'],
  ['UnsupportedProtocol', 'Use TCP or UDP, or enable the L7 switch for HTTP, HTTPS and TLS.'],
  ['InvalidCertificateRef', 'Create or repair the Secret, and let the L7 switch read it.'],
  ['RefNotPermitted', 'Create a ReferenceGrant in the other namespace.'],
  [
    'NotAllowedByListeners NoMatchingParent NoMatchingListenerHostname',
    "Align the route's parentRefs and hostnames with the listeners and their allowedRoutes.",
  ],
  ['GatewayNotFound', 'Create the Gateway, or correct its name and namespace in the reference to it.'],
  ['BackendNotFound', 'Create the backend, or correct its name and port in the route.'],
  ['IngressClosed PathClosed', 'Remove or replace what the message names, or write an HTTPRoute instead.'],
  ['HostTaken', 'Use another host, or ask its owner to remove it.'],
  ['HaproxyNotServing', 'Read the log of the L7 switch.'],
  // Failover
  [
    'NoMovingGateway',
    'Add one of failover.gatewayAddresses in the subnet of the servers, or set "sourceNAT: true".',
  ],
  ['GatewayElsewhere', 'Use SNAT, DR or TUN, or route the VIP to a gateway address.'],
  ['GatewayUnusable', "Choose an unused address of the real servers' subnet."],
  ['GatewayNotElected SourceNatNotSynchronized', 'Set announce.l2 in the pool, or add a director.'],
  ['StrictConntrack', 'Set net.netfilter.nf_conntrack_tcp_loose=1 on every director.'],
  ['ConnectionsNotRelayed', 'Follow the message, or set failover.relay to Off to accept the loss.'],
  ['ConnectionSync', 'Let UDP ports 8847 and 8848 pass between the directors.'],
  ['ManifestsDiffer', 'Copy the same files to all directors.'],
  ['SettingsDiffer', 'Use the same failover settings on all directors, and restart those that you edit.'],
  [
    'PeerSilent',
    'Check that its director runs and lists this one, and that UDP port 8847 passes between them.',
  ],
  ['DrainsDiffer', 'Run the same "lvs-operator drain server" or "undrain server" on all directors.'],
  ['PeerSocket', 'Free UDP port 8847 on this director, and let it pass to the others.'],
  ['PeerKeyUnusable', 'Repair the key file or the Secret that the message names.'],
  ['PeerUnauthenticated', 'Upgrade all directors, and give them the same key.'],
  ['MixedFamilies', 'List addresses of one IP family in failover.directors.'],
  ['AllocatedSeparately', 'Write the address of the master as "ip" on all directors.'],
  ['AddressOfPeer', 'Choose an address that no director has.'],
];

const remedies: ReadonlyMap<string, string> = new Map(
  table.flatMap(([reasons, remedy]) => reasons.split(' ').map((reason) => [reason, remedy] as const)),
);

export const reasonsWithRemedy: readonly string[] = [...remedies.keys()];

export function remedyOf(reason: string): string | undefined {
  return remedies.get(reason);
}

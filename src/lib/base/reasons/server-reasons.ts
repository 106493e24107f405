import type { ReasonGroup } from './reason-group.ts';

/** The reasons for faults of real servers and their weights. A row has reasons, their meaning and a remedy. */
export const serverReasons = [
  {
    severity: 'error',
    condition: 'RealServersAvailable',
    rows: [
      [
        ['NoRealServers'],
        'No RealServer gives the service an endpoint.',
        'Check that a RealServer of this namespace names it in virtualServiceRef, and has a ready server ' +
          'with a weight. If its servers are drained, run "lvs-operator undrain" for one.',
      ],
      [
        ['NoneServing'],
        'All endpoints are unready or drained, or have weight 0.',
        'Make a pod ready, undrain a server, or give a RealServer a weight above 0.',
      ],
      [
        ['NoneUp', 'QuorumLost', 'SorryServer'],
        'Too few servers pass their health check.',
        'Restore the failing real servers, correct the health check, or undrain a server that is drained.',
      ],
      [
        ['EndpointsNotStored', 'WriteRefused'],
        'The API server does not store an object that the controller writes.',
        'Remove what blocks the controller: a quota, an admission policy, a webhook or a missing permission.',
      ],
    ],
  },
  {
    severity: 'warning',
    condition: 'RealServersAvailable',
    rows: [
      [
        ['HealthIgnored'],
        'Fewer servers than panicThresholdPercent are up, so all of them get clients.',
        'Restore the failing real servers, or correct the health check.',
      ],
    ],
  },
  {
    severity: 'advice',
    condition: 'RealServersAvailable',
    rows: [
      [
        ['ServingWithWarnings'],
        'The servers are in use, but the spec probably does not do what was meant.',
        'Correct what the message names.',
      ],
    ],
  },
  {
    severity: 'warning',
    condition: 'Ready',
    rows: [
      [
        ['Degraded'],
        'A part has failed, such as a server, a port or a director.',
        'Repair the part that has failed. If a working server fails its health check, correct the check.',
      ],
    ],
  },
  {
    severity: 'error',
    condition: 'Ready',
    rows: [
      [
        ['NoReadyPods', 'NoEndpointServes'],
        'All pods are unready, terminating or drained.',
        'Find out why the pods are not ready: kubectl describe pod NAME',
      ],
    ],
  },
  {
    severity: 'error',
    condition: 'Accepted',
    rows: [
      [
        ['VirtualServiceNotFound', 'VirtualServiceMissing'],
        'The RealServer names no VirtualService that exists.',
        'Set virtualServiceRef.name to a VirtualService of the same namespace, or create that.',
      ],
      [
        ['VirtualServiceNotAccepted'],
        'The VirtualService of this RealServer is rejected.',
        'Correct what the VirtualService reports.',
      ],
      [
        ['PortNotFound'],
        'The VirtualService or the pod has no port of this name.',
        'Use one of the port names of the VirtualService, and a container port that the pods declare.',
      ],
      [
        ['PortMismatch'],
        'DR, TUN and port ranges cannot change the port.',
        'Let the server listen on the virtual port, and remove the port from the RealServer. For a single ' +
          'port, NAT works too.',
      ],
      [
        ['PortMissing', 'PortRemapImpossible'],
        'With portGrouping Together, a server must serve all ports alike.',
        'Remove the ports from the RealServer, or set "portGrouping: Separate".',
      ],
      [
        ['AddressFamilyMismatch'],
        'The server and the VIP have different IP families.',
        "Add a VIP of the server's family, or use TUN.",
      ],
      [
        ['HealthCheckThroughNat'],
        'A health check cannot go through a VIP with NAT.',
        'Set "through: realServer".',
      ],
      [
        ['SchedulerNotSupported'],
        'The scheduler cannot refuse a share of the clients.',
        'Use a scheduler that the message names.',
      ],
      [
        ['NeedsCluster'],
        'The field needs a cluster, and the director runs from files.',
        'Use the field or value that the message names instead.',
      ],
    ],
  },
  {
    severity: 'error',
    condition: 'ResolvedEndpoints',
    rows: [
      [
        ['NoMatchingPods'],
        'The selector matches no running pod.',
        'Compare the selector with "kubectl get pods --show-labels".',
      ],
      [
        ['ServiceNotFound', 'NoEndpoints', 'HostNames'],
        'The Service is missing, or has no endpoint with an IP address.',
        'Check the name and the selector of the Service, and its EndpointSlices.',
      ],
      [
        ['ServicePortNotFound', 'VirtualPortNotFound', 'VirtualPortNotChosen'],
        'The ports of the Service and the VirtualService do not fit together.',
        'Set serviceRef.port and virtualServiceRef.port to ports that exist.',
      ],
      [
        ['EndpointsRefused', 'MoreEndpointsRefused'],
        'Some endpoints cannot be used.',
        'Correct what the message names. status.endpoints of the RealServer has the reason of each endpoint.',
      ],
      [
        ['RealServerNotAllowed'],
        'No AddressPool allows this server for the namespace.',
        "Add the address to realServerCIDRs of the AddressPool, or ask the pool's administrator to.",
      ],
      [
        ['AddressOfPodNetwork', 'PodNotConfirmed'],
        'No pod of this namespace has the address of the endpoint.',
        'Correct the EndpointSlice. In a RealServer, use podSelector.',
      ],
      [
        ['ForeignPodAddress', 'ForeignPod', 'AddressIsVirtual'],
        'The address is a VIP, or belongs to a pod of another namespace.',
        'Use another address. This one is never served.',
      ],
      [
        ['ControlPort'],
        'The endpoint is a control port of a node.',
        'Use another port, or list this one in allowedControlPorts of an AddressPool.',
      ],
      [
        ['PodOnOtherNode'],
        "The service keeps client addresses on a node's address, so only the pods of that node can serve.",
        'Run the pods on that node. To use all pods with SNAT, set "externalTrafficPolicy: Cluster".',
      ],
      [
        ['NodeUnknown', 'NodeAddressMissing'],
        'The endpoint has no node with an address of this IP family.',
        'Use "deliverTo: Endpoint", or in a Service "externalTrafficPolicy: Cluster".',
      ],
    ],
  },
  {
    severity: 'warning',
    condition: 'Misconfigured',
    rows: [
      [
        ['PodsLackVIP'],
        'DR and TUN need the VIP on each server, and pods usually lack it.',
        'Use NAT, or prepare the pods as in examples/forwarding/dr.yaml or tun.yaml.',
      ],
    ],
  },
  {
    severity: 'error',
    condition: 'Warnings',
    rows: [
      [
        ['PortDown'],
        'No server of a port works, while another port has one that does.',
        'Restore the real servers of that port, or remove the port. If the check does not fit it, set healthCheck.port.',
      ],
      [
        ['NodeOutOfReach', 'NodeIsDirector', 'PodsNotServed'],
        'Directors cannot send clients to the node of a pod.',
        'Use a tunnel to nodes that directors cannot reach directly, or move the pod.',
      ],
      [
        ['CheckReferenceDenied'],
        'Directors may not read the certificate or key of a health check.',
        'Let the directors read the Secret, ConfigMap or file.',
      ],
      [
        ['CheckReferenceNotFound', 'CheckReferenceUnusable', 'CheckReferenceUnread'],
        'The certificate or key of a health check is missing, invalid or not read yet.',
        'Create or repair the Secret, ConfigMap or file that the message names.',
      ],
    ],
  },
  {
    severity: 'warning',
    condition: 'Warnings',
    rows: [
      [
        ['PortWithoutServers'],
        'A port has no real server, while another has one.',
        "Give the port ready servers of the VIP's IP family. A RealServer that lists ports must list this " +
          'one, and a Service needs pods with its targetPort.',
      ],
      [
        ['PersistenceSuspended'],
        'A drained server loses its persistent clients while another one fails.',
        'To keep the clients, undrain the server and drain it later.',
      ],
    ],
  },
  {
    severity: 'advice',
    condition: 'Warnings',
    rows: [
      [
        ['FieldIgnored', 'SlowStartUnused', 'SingleDestination', 'OnePacketAnswers'],
        'A field does not work together with another.',
        'Change or remove one of the fields that the message names.',
      ],
      [
        ['ServerShared'],
        'Two NAT ports or VIPs lead to the same address and port of a server. Only validate and inspect say so.',
        'Give each its own target port.',
      ],
      [
        ['SorryServerIsRealServer'],
        'The sorry server is a real server too.',
        'Give the sorry server another address or port.',
      ],
      [
        ['NodeCheckNotAllowed'],
        'Nodes are not checked, because the check has another port than that of the Service.',
        'Use the healthCheckNodePort of the Service in serviceRef.',
      ],
      [
        ['NoProbeSource'],
        'The director has no address from which to probe through the VIP.',
        'Give the director an address of that IP family, or set "through: realServer".',
      ],
      [
        ['HealthCheckPort'],
        'The check probes a port of another protocol, such as UDP or TLS.',
        'Set healthCheck.port.',
      ],
      [
        ['AnnotationMisplaced'],
        'An annotation of ours has no effect on this object, or not the one that its value suggests.',
        'Remove the annotation, and write what the message names.',
      ],
      [
        ['WeightOfEachPod'],
        'Groups of pods have weights that look like shares. Only validate reports it.',
        'For shares, write "weightOf: Group".',
      ],
      [
        ['CheckMayBlockDirector'],
        'MySQL and MariaDB block a host after many tcp probes without a login.',
        'Set skip_name_resolve on the servers, or check another port. The director cannot see that setting.',
      ],
      [
        ['TunnelMtu'],
        'Full packets do not fit the tunnel.',
        "Raise the MTU between the directors and the servers, or lower the servers' MSS.",
      ],
      [
        ['ClientsBesideServers'],
        'Responses to clients in the subnet of NAT servers bypass the director.',
        'Use SNAT, or another method that the message names.',
      ],
      [
        ['DirectorIsRealServer'],
        'A director is a DR or TUN server too, which could make packets loop.',
        'List all directors in failover.directors, or use SNAT.',
      ],
    ],
  },
  {
    severity: 'warning',
    condition: 'LoadSourcesAvailable',
    rows: [
      [
        ['StaleMetrics', 'FewFreshMetrics'],
        'The servers have no fresh metrics.',
        'Check the source of the metrics. "lvs-operator weights explain" has details.',
      ],
      [
        ['NoConnectionReadings'],
        'No director reports its connections.',
        'Open port 9441 of the directors to the controller.',
      ],
      [
        ['NoResponseTimes'],
        'Nothing measures the response times of the servers.',
        'Add a health check that the application responds to, such as http.',
      ],
      [
        ['NoCPULimit'],
        'The pods have no CPU limit or request.',
        'Give every pod a CPU limit or request, or use the policy InFlight.',
      ],
      [
        ['NoPrometheus'],
        'The policy has a query, and the director knows no Prometheus.',
        "Set prometheus.url in the director's configuration.",
      ],
    ],
  },
  {
    severity: 'advice',
    condition: 'WeightsFromLoad',
    rows: [
      [
        ['SlowerThanBefore'],
        'Clients waited longer with computed weights, so the start weights apply for a while.',
        "If this recurs, compare the servers' metrics, or use the policy Static.",
      ],
    ],
  },
] as const satisfies readonly ReasonGroup[];

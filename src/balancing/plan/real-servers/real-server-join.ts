import { ipFamily, type IpAddress } from '#base';
import {
  isIntercepting,
  objectRefOf,
  type Endpoint,
  type FieldPath,
  type RealServerResource,
  type RealServerSliceResource,
  type RealServerSpec,
} from '#api';
import { formatRealServerKey } from '#ipvs/pure';
import { rejectStandalonePods } from '../needs-cluster.ts';
import { isGatewayServer } from './generated-server.ts';
import { mayProbeNode, warnOfNodeCheck } from './node-checks.ts';
import {
  findNodeTarget,
  isDeliveredToNodes,
  mergeNodeEndpoints,
  type EndpointTarget,
} from './node-delivery.ts';
import { matchServerPorts, findMarkServicePort, portNotFoundMessage, type MatchedPort } from './port-join.ts';
import { formatCheckProblem, findCheckProblemOnHost } from '../checks/server-check.ts';
import { validateRefusingServer, refusingEntries } from './refusing-server.ts';
import {
  RealServerBuilder,
  servedPorts,
  type JoinContext,
  type RealServerEntry,
  type RealServerContext,
} from './server-maker.ts';
import { describeServerRejection, rejectServer } from './server-policy.ts';
import { findLocalNode, findLoop, rejectEndpointOnNode } from './servers-on-node.ts';
import type { ObjectProblem, VirtualServicePlan } from '../types.ts';
import { rejectInterceptServer, rejectInterceptSettings } from './intercept-servers.ts';
import { targetPortsWithoutPod } from './static-slices.ts';
import { asBackup } from './backup-servers.ts';

/** The entries that a RealServer object adds to kernel services, and the parts of it that are rejected. */
export interface RealServerJoin {
  readonly entries: readonly RealServerEntry[];
  readonly problems: readonly ObjectProblem[];
  readonly warning?: ObjectProblem | undefined;
}

/**
 * Turns one RealServer object into entries of the kernel services of its VirtualService. It thereby *joins* them.
 *
 * Each endpoint is validated separately, and a rejected one does not affect the others. An error in the object itself
 * (its check, its ports) rejects all of them.
 *
 * With NAT and DR, an address joins only VIPs of its own family. TUN can carry either family in the other, so a
 * RealServer without an address of a VIP's family joins it with the addresses that it has.
 */
export function joinRealServer(
  resource: RealServerResource,
  virtualService: VirtualServicePlan,
  slices: readonly RealServerSliceResource[],
  hostContext: RealServerContext,
): RealServerJoin {
  const context: JoinContext = {
    resource,
    owner: objectRefOf(resource),
    virtualService,
    method: resource.spec.forwarding?.method ?? virtualService.resource.spec.forwarding.method,
    deliversToNodes: isDeliveredToNodes(virtualService.resource.spec),
    localNode: findLocalNode(virtualService, hostContext),
    healthCheck: resource.spec.healthCheck ?? virtualService.resource.spec.healthCheck,
    hostContext,
  };
  const interceptProblem = rejectInterceptSettings(virtualService.resource.spec, resource.spec);
  const rejection =
    (interceptProblem && { object: context.owner, path: ['spec'], ...interceptProblem }) ??
    (hostContext.hasCluster ? undefined : rejectStandalonePods(resource)) ??
    rejectVirtualPort(context) ??
    rejectNamedPort(context) ??
    // A RealServer with `refuse` has no servers, and makes the director refuse a share of the clients.
    (resource.spec.refuse === undefined
      ? (rejectOwnHealthCheck(context) ?? rejectNatVipCheck(context))
      : validateRefusingServer(context));
  // A service on a node's address uses only the pods of that node. Pods on other nodes are no fault of a director, so
  // only the controller reports them (it has no `nodeName`). Port errors of a Gateway's generated RealServers are
  // transient, and are not reported.
  const isReported = ({ reason }: ObjectProblem): boolean =>
    reason === 'PodOnOtherNode'
      ? hostContext.nodeName === undefined
      : reason !== 'PortNotFound' || !isGatewayServer(resource);
  if (rejection !== undefined) return { entries: [], problems: [rejection].filter(isReported) };
  if (resource.spec.refuse !== undefined) return { entries: refusingEntries(context), problems: [] };
  const problems: ObjectProblem[] = [];
  const admitted: AdmittedSlice[] = [];
  for (const slice of slices) {
    const admission = admitSlice(slice, context);
    problems.push(...admission.problems.filter(isReported));
    if (admission.admitted !== undefined) admitted.push(admission.admitted);
  }
  const isNodeCheckForbidden =
    context.deliversToNodes &&
    admitted.some(({ endpoints }) =>
      endpoints.some(({ endpoint, host }) => !mayProbeNode(endpoint, host, context)),
    );
  if (!isNodeCheckForbidden) return { entries: buildEntries(admitted, context), problems };
  const entries = buildEntries(admitted, { ...context, healthCheck: undefined });
  return { entries, problems, warning: warnOfNodeCheck(context) };
}

/**
 * Rejects a `virtualServiceRef.port` that the VirtualService lacks, or that `portGrouping: Together` does not allow.
 */
function rejectVirtualPort(context: JoinContext): ObjectProblem | undefined {
  const { resource, owner, virtualService } = context;
  const port = resource.spec.virtualServiceRef?.port;
  if (port === undefined) return undefined;
  const { ports, portGrouping } = virtualService.resource.spec;
  const path = ['spec', 'virtualServiceRef', 'port'];
  if (servedPorts(context).length === 0)
    return { object: owner, path, reason: 'PortNotFound', message: portNotFoundMessage(port, ports) };
  if (portGrouping === 'Separate') return undefined;
  const message =
    'With portGrouping Together every real server serves every port; remove virtualServiceRef.port.';
  return { object: owner, path, reason: 'PortMissing', message };
}

function rejectNamedPort(context: JoinContext): ObjectProblem | undefined {
  const { addresses, ports } = context.resource.spec;
  if (addresses === undefined || ports.length > 0) return undefined;
  const named = servedPorts(context).find(({ targetPort }) => typeof targetPort === 'string');
  if (named === undefined) return undefined;
  const message = `The targetPort ${named.targetPort} names a container port, and addresses have none; list the numbers under ports.`;
  return { object: context.owner, path: ['spec', 'addresses'], reason: 'PortNotFound', message };
}

/** An endpoint, and where its packets go: to itself or to its node. */
interface EndpointWithDestination extends EndpointTarget {
  readonly endpoint: Endpoint;
}

/** A slice with matched ports and the endpoints that may serve. */
interface AdmittedSlice {
  readonly slice: RealServerSliceResource;
  readonly ports: readonly MatchedPort[];
  /**
   * With `portGrouping: Together`, one IPVS service with a firewall mark serves all ports. This is the port of the real
   * servers in that service, where 0 keeps the port that the client chose. Undefined if each port has its own service.
   */
  readonly markServicePort: number | undefined;
  readonly endpoints: readonly EndpointWithDestination[];
}

/**
 * Selects the endpoints of a slice that may serve, and matches its ports with the virtual ports. Addresses are
 * validated before ports, because a forbidden address is the more important error.
 */
function admitSlice(
  slice: RealServerSliceResource,
  context: JoinContext,
): { readonly admitted: AdmittedSlice | undefined; readonly problems: readonly ObjectProblem[] } {
  const { resource, owner, virtualService, method, deliversToNodes } = context;
  const virtualPorts = servedPorts(context);
  const problems: ObjectProblem[] = [];
  const endpoints: EndpointWithDestination[] = [];
  for (const endpoint of slice.spec.endpoints) {
    const { address } = endpoint;
    const destination =
      validateEndpoint(endpoint, context) ??
      rejectEndpointOnNode(endpoint, context) ??
      rejectInterceptServer(virtualService.resource.spec, address, context.hostContext) ??
      (deliversToNodes
        ? findNodeTarget(endpoint, method, context.hostContext)
        : { rip: address, host: address });
    if ('rip' in destination) endpoints.push({ endpoint, ...destination });
    else
      problems.push({
        object: owner,
        path: fieldPathOfEndpoint(resource.spec, address),
        endpoint: address,
        ...destination,
      });
  }
  const reject = ({ path, reason, message }: Pick<ObjectProblem, 'path' | 'reason' | 'message'>) => ({
    admitted: undefined,
    problems: [...problems, { object: owner, path, reason, message }],
  });
  const interceptsNetworks = isIntercepting(virtualService.resource.spec);
  const join = matchServerPorts(slice.spec.ports, virtualPorts, deliversToNodes ? 'Node' : method, {
    isIntercepting: interceptsNetworks,
  });
  if (join.kind === 'refused') return reject(join.problem);
  const { ports } = join;
  const isTogether = virtualService.resource.spec.portGrouping === 'Together';
  const together = isTogether ? findMarkServicePort(ports, virtualPorts) : undefined;
  if (together !== undefined && 'problem' in together) return reject(together.problem);
  const markServicePort = together?.port;

  const allowedEndpoints = endpoints.filter(({ endpoint: { address }, host }) => {
    const problem =
      // With `deliverTo: Node`, the ports need no check: a node does not have the VIP, so its own programs get none of
      // these packets.
      (deliversToNodes ? undefined : validateServerPorts(host, ports, markServicePort, context)) ??
      validateHealthCheckPort(host, context);
    if (problem !== undefined)
      problems.push({ object: owner, endpoint: address, reason: 'ControlPort', ...problem });
    return problem === undefined;
  });
  return { admitted: { slice, ports, markServicePort, endpoints: allowedEndpoints }, problems };
}

/** The field of the RealServer that led to an endpoint. */
export function fieldPathOfEndpoint(
  { addresses, podSelector }: RealServerSpec,
  address: IpAddress,
): FieldPath {
  if (addresses === undefined) return ['spec', podSelector === undefined ? 'serviceRef' : 'podSelector'];
  const index = addresses.indexOf(address);
  return index < 0 ? ['spec', 'addresses'] : ['spec', 'addresses', index];
}

/** Rejects an invalid check in the RealServer itself. An inherited check is validated with the VirtualService. */
function rejectOwnHealthCheck({ resource, owner, hostContext }: JoinContext): ObjectProblem | undefined {
  const { healthCheck } = resource.spec;
  const problem = healthCheck === undefined ? undefined : findCheckProblemOnHost(healthCheck, hostContext);
  if (problem === undefined) return undefined;
  const path = ['spec', 'healthCheck', ...problem.path];
  return {
    object: owner,
    path,
    reason: 'HealthCheckInvalid',
    message: formatCheckProblem(path, problem.message),
  };
}

/**
 * Rejects a check through the VIP for NAT servers. Under NAT a real server never sees the VIP, so such a probe would
 * test nothing more.
 */
function rejectNatVipCheck({
  resource,
  owner,
  method,
  healthCheck,
  virtualService,
}: JoinContext): ObjectProblem | undefined {
  if (healthCheck?.through !== 'virtualService' || method !== 'NAT') return undefined;
  const isOwn = resource.spec.healthCheck !== undefined;
  const subject = isOwn ? 'healthCheck' : `the healthCheck of VirtualService ${virtualService.owner.name}`;
  return {
    object: owner,
    path: isOwn ? ['spec', 'healthCheck', 'through'] : ['spec'],
    reason: 'HealthCheckThroughNat',
    message:
      `${subject} goes through the virtual service. That tests something only under DR and TUN, and these servers use ` +
      'NAT; use through: realServer.',
  };
}

/**
 * Rejects a check of a control port, such as that of SSH or the kubelet. A check may use only ports that a RealServer
 * could send clients to, so it reveals nothing new about the network to its author.
 */
function validateHealthCheckPort(
  ip: IpAddress,
  { resource, healthCheck, virtualService, hostContext: { policy, pools } }: JoinContext,
): Pick<ObjectProblem, 'path' | 'message'> | undefined {
  const port = healthCheck?.port;
  const allowedControlPorts = pools.allowedControlPorts(resource.metadata.namespace, ip);
  const rejection =
    port === undefined
      ? undefined
      : policy.checkRealServerPort(ip, port, port, virtualService.vips, allowedControlPorts);
  if (rejection === undefined) return undefined;
  const isOwn = resource.spec.healthCheck !== undefined;
  return {
    path: isOwn ? ['spec', 'healthCheck', 'port'] : ['spec'],
    message: `${ip} ${rejection.why}; a health check cannot use it.`,
  };
}

function validateEndpoint(
  { address: ip, podUID }: Endpoint,
  context: JoinContext,
): Pick<ObjectProblem, 'reason' | 'message'> | undefined {
  const { resource, virtualService, method, deliversToNodes } = context;
  const rules = isOnOwnVip(ip, context)
    ? { ...context.hostContext, vips: new Set<IpAddress>() }
    : context.hostContext;
  const { namespace } = resource.metadata;
  // The ports are checked later, once they are matched with the virtual ports.
  const rejection = rejectServer({ address: ip, namespace, isPod: podUID !== undefined, ports: [] }, rules);
  if (rejection !== undefined)
    return { reason: rejection.reason, message: describeServerRejection(ip, rejection, 'real server') };
  const family = ipFamily(ip);
  if (
    (method === 'TUN' && !deliversToNodes) ||
    virtualService.services.some((service) => service.family === family)
  )
    return undefined;
  return {
    reason: 'AddressFamilyMismatch',
    message:
      `${ip} is ${family} and VirtualService ${virtualService.owner.name} has no ${family} address; ` +
      (deliversToNodes
        ? 'a node delivers packets only to pods of the same family.'
        : `${method} cannot cross families, only TUN can.`),
  };
}

/**
 * Whether a server is a program on the director's host that listens on another port of the VIP. Packets to such a
 * server cannot loop, so its address may be a VIP.
 */
function isOnOwnVip(ip: IpAddress, { resource, virtualService, method, hostContext }: JoinContext): boolean {
  if (hostContext.hasCluster || method !== 'NAT' || !virtualService.vips.includes(ip)) return false;
  const { ports: virtualPorts } = virtualService.resource.spec;
  const isVirtual = (targetPort: number): boolean =>
    virtualPorts.some(({ port, endPort = port }) => port <= targetPort && targetPort <= endPort);
  const ports = targetPortsWithoutPod(resource.spec, virtualService.resource.spec);
  return ports.length > 0 && ports.every(({ port }) => !isVirtual(port));
}

function validateServerPorts(
  ip: IpAddress,
  ports: readonly MatchedPort[],
  markServicePort: number | undefined,
  { resource, virtualService, method, hostContext }: JoinContext,
): Pick<ObjectProblem, 'path' | 'reason' | 'message'> | undefined {
  const { policy, pools } = hostContext;
  const allowedControlPorts = pools.allowedControlPorts(resource.metadata.namespace, ip);
  for (const { virtual, port } of ports) {
    const first = markServicePort === undefined || markServicePort === 0 ? port : markServicePort;
    const length = (virtual.endPort ?? virtual.port) - virtual.port;
    const rejection = policy.checkRealServerPort(
      ip,
      first,
      first + length,
      virtualService.vips,
      allowedControlPorts,
    );
    if (rejection !== undefined) {
      const message = `${ip} ${rejection.why}; it cannot be served through a virtual address, unless an AddressPool lists it in allowedControlPorts.`;
      return { path: ['spec', 'ports'], reason: 'ControlPort', message };
    }
    const loop = method === 'NAT' ? findLoop({ rip: ip, port: first }, virtual, hostContext) : undefined;
    if (loop !== undefined) return { path: ['spec', 'ports'], reason: 'AddressIsVirtual', message: loop };
  }
  return undefined;
}

/** Builds an entry for each admitted endpoint in each kernel service that it serves. */
function buildEntries(admitted: readonly AdmittedSlice[], context: JoinContext): readonly RealServerEntry[] {
  const { virtualService, method, deliversToNodes } = context;
  const entries: RealServerEntry[] = [];
  const servers = new RealServerBuilder(context);
  for (const service of virtualService.services) {
    const hasOwnFamily = admitted.some(({ endpoints }) =>
      endpoints.some(({ endpoint }) => ipFamily(endpoint.address) === service.family),
    );
    const takesOtherFamily = method === 'TUN' && !hasOwnFamily && !deliversToNodes;
    for (const { slice, ports, markServicePort, endpoints } of admitted) {
      const port = markServicePort ?? ports.find(({ virtual }) => virtual === service.ports[0])?.port;
      if (port === undefined) continue;
      for (const { endpoint, rip, host, isDirect } of endpoints) {
        if (!takesOtherFamily && ipFamily(endpoint.address) !== service.family) continue;
        const key = { rip, port };
        entries.push({
          service,
          key: formatRealServerKey(key),
          realServer: servers.make(key, endpoint, {
            host,
            isDirect,
            port: healthCheckPortOf(port, ports),
            vip: service.vip,
          }),
          sliceName: slice.metadata.name,
        });
      }
    }
  }
  const joined = deliversToNodes ? mergeEntriesByNode(entries) : entries;
  return context.resource.spec.backup === true ? joined.map(asBackup) : joined;
}

/** Merges the entries that have the same node in the same service. */
function mergeEntriesByNode(entries: readonly RealServerEntry[]): RealServerEntry[] {
  const nodes = Map.groupBy(entries, ({ service, key }) => `${service.key} ${key}`);
  return [...nodes.values()].flatMap((list) => {
    const [first] = list;
    const realServer = mergeNodeEndpoints(list.map((entry) => entry.realServer));
    return first === undefined ? [] : [{ ...first, realServer }];
  });
}

/** Port 0 keeps all virtual ports of a mark service, so the check uses the first one. */
function healthCheckPortOf(port: number, ports: readonly MatchedPort[]): number {
  return port === 0 ? (ports[0]?.port ?? 0) : port;
}

import { placeholderVip, ipFamily, type IpAddress, type IpFamily } from '#base';
import {
  objectRefOf,
  type ObjectRef,
  type VirtualPort,
  type VirtualServiceResource,
  type VirtualServiceSpec,
} from '#api';
import {
  formatVirtualServiceKey,
  schedulerFlags,
  serviceFlags,
  type VirtualServiceKey,
  type VirtualServiceConfig,
} from '#ipvs/pure';
import type { MarkAllocator, MarkCandidate } from '../addresses/mark-allocation.ts';
import type { RejectionList } from '../rejections.ts';
import { healthPolicyOf } from '../checks/health-policy.ts';
import { ownerName } from '../addresses/address-records.ts';
import {
  ownerFlag,
  type DesiredRealServer,
  type DesiredVirtualService,
  type ServicePlan,
  type VirtualServicePlan,
} from '../types.ts';
import { networksOf } from './intercept-admission.ts';
import { interceptMarks } from '#host-network/pure';

/**
 * Plans the kernel services of a VirtualService, without real servers: one for each address and port with
 * `portGrouping: Separate`, and otherwise one mark service for each address family. Returns undefined if no mark is
 * free.
 */
export function planKernelServices(
  resource: VirtualServiceResource,
  vips: readonly IpAddress[],
  marks: MarkAllocator,
  rejections: RejectionList,
  nodeAddresses: readonly IpAddress[],
): VirtualServicePlan | undefined {
  const { spec } = resource;
  const owner = objectRefOf(resource);
  const base = { resource, owner };
  // An intercepting service has networks and no VIP, so a placeholder address of each family holds its mark.
  const placeholderVips = [
    ...new Set(networksOf(spec).map(({ address }) => placeholderVip[ipFamily(address)])),
  ];
  const hasNetworks = placeholderVips.length > 0;
  if (spec.portGrouping === 'Separate' && !hasNetworks)
    return planSeparateServices(resource, vips, nodeAddresses);
  const services: ServicePlan[] = [];
  const claims = listPortRanges(spec);
  for (const [family, group] of Map.groupBy(hasNetworks ? placeholderVips : vips, ipFamily)) {
    const mark = marks.allocate(ownerName(resource), group, claims);
    if (mark === undefined) {
      rejections.reject({
        object: owner,
        path: ['spec', hasNetworks ? 'addresses' : 'portGrouping'],
        reason: 'MarksExhausted',
        message: hasNetworks
          ? `All ${interceptMarks.count} firewall marks for networks are in use; merge some VirtualServices.`
          : 'All 65,535 firewall marks of this director are in use; use portGrouping Separate.',
      });
      return undefined;
    }
    const servicePlan = planKernelService({
      ...base,
      key: { kind: 'mark', family, mark },
      vips: group,
      ports: spec.ports,
    });
    services.push(hasNetworks ? { ...servicePlan, claims: [] } : servicePlan);
  }
  return { ...base, vips, services };
}

export function listPortRanges({ ports }: VirtualServiceResource['spec']): MarkCandidate['claims'] {
  return ports.map(({ protocol, port, endPort }) => ({ protocol, port, endPort: endPort ?? port }));
}

export function planSeparateServices(
  resource: VirtualServiceResource,
  vips: readonly IpAddress[],
  nodeAddresses: readonly IpAddress[] = [],
): VirtualServicePlan {
  const base = { resource, owner: objectRefOf(resource) };
  const services = vips.flatMap((vip) =>
    resource.spec.ports.map((port) => {
      const key = { kind: 'address', protocol: port.protocol, vip, port: port.port } as const;
      const servicePlan = planKernelService({ ...base, key, vips: [vip], ports: [port] });
      // `isOnNode` marks a service whose VIP is a node's own address.
      return nodeAddresses.includes(vip)
        ? { ...servicePlan, service: { ...servicePlan.service, isOnNode: true as const } }
        : servicePlan;
    }),
  );
  return { ...base, vips, services };
}

interface ServicePlanInput {
  readonly resource: VirtualServiceResource;
  readonly owner: ObjectRef;
  readonly key: VirtualServiceKey;
  /** The VIPs, all of the same family. */
  readonly vips: readonly IpAddress[];
  readonly ports: readonly VirtualPort[];
}

function planKernelService({ resource, owner, key, vips, ports }: ServicePlanInput): ServicePlan {
  const { timeoutSeconds, settleSeconds, udpSeconds } = resource.spec.drain;
  const [vip] = vips;
  if (vip === undefined) throw new Error('a service needs an address');
  const family = ipFamily(vip);
  const sourceRanges = resource.spec.sourceRanges.filter(({ address }) => ipFamily(address) === family);
  const mark = key.kind === 'mark' ? key.mark : undefined;
  return {
    key: formatVirtualServiceKey(key),
    vip,
    family,
    ports,
    claims: vips.flatMap((claimedVip) =>
      ports.map(({ protocol, port, endPort }) => ({
        vip: claimedVip,
        protocol,
        port,
        endPort: endPort ?? port,
        sourceRanges,
        mark,
      })),
    ),
    service: {
      key,
      config: computeServiceConfig(resource.spec, family),
      owner,
      drain: { timeoutMs: timeoutSeconds * 1000, settleMs: settleSeconds * 1000, udpMs: udpSeconds * 1000 },
      policy: healthPolicyOf(resource.spec),
      ...(resource.spec.ignoredClientFaults && { ignoredClientFaults: resource.spec.ignoredClientFaults }),
      realServers: new Map(),
    },
  };
}

/** The kernel configuration of the services of one VirtualService in one family. */
function computeServiceConfig(spec: VirtualServiceSpec, family: IpFamily): VirtualServiceConfig {
  const { persistence } = spec;
  let flags = ownerFlag;
  for (const name of spec.schedulerFlags) flags |= schedulerFlags[name];
  if (persistence !== undefined) flags |= serviceFlags.PERSISTENT;
  if (spec.onePacket) flags |= serviceFlags.ONEPACKET;
  return {
    scheduler: spec.scheduler,
    flags: flags >>> 0,
    persistenceTimeoutSeconds: persistence?.timeoutSeconds ?? 0,
    // The kernel stores a prefix length even without persistence. ipvsadm writes the whole address, too.
    persistencePrefixLength:
      family === 'IPv4' ? (persistence?.ipv4PrefixLength ?? 32) : (persistence?.ipv6PrefixLength ?? 128),
    persistenceEngine: undefined,
  };
}

/** Returns a service in a form that `isEqualJson` can compare. */
export function withServerList(service: DesiredVirtualService): Omit<DesiredVirtualService, 'realServers'> & {
  readonly realServers: readonly (readonly [string, DesiredRealServer])[];
} {
  return { ...service, realServers: [...service.realServers] };
}

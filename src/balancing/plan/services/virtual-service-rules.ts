import { formatCidr, ipFamily, type IpAddress, type Reason } from '#base';
import {
  controlPorts,
  healthCheckTypes,
  objectRefOf,
  requestedAddresses,
  schedulerModule,
  schedulerNames,
  type FieldPath,
  type HealthCheckType,
  type VirtualServiceResource,
} from '#api';
import { formatCheckProblem, findCheckProblemOnHost, warnOfUnpassableCheck } from '../checks/server-check.ts';
import { hasCluster, rejectStandaloneNodeDelivery, rejectStandaloneNamedPorts } from '../needs-cluster.ts';
import type { DirectorFacts, ObjectProblem } from '../types.ts';

/** Returns the first error in a VirtualService that can be found before addresses are assigned, if any. */
export function rejectVirtualService(
  resource: VirtualServiceResource,
  facts: DirectorFacts,
): ObjectProblem | undefined {
  const { scheduler } = resource.spec;
  const needsCluster = hasCluster(facts)
    ? undefined
    : (rejectStandaloneNodeDelivery(resource) ?? rejectStandaloneNamedPorts(resource));
  if (needsCluster !== undefined) return needsCluster;
  for (const [checkPath, check] of checksOf(resource)) {
    const problem =
      check === undefined
        ? undefined
        : findCheckProblemOnHost(check, { hasCluster: hasCluster(facts), scripts: facts.scripts });
    if (problem === undefined) continue;
    const path = [...checkPath, ...problem.path];
    return problemOf(resource, path, 'HealthCheckInvalid', formatCheckProblem(path, problem.message));
  }
  if (!facts.unavailableSchedulers.includes(scheduler)) return undefined;
  const others = schedulerNames.filter((name) => !facts.unavailableSchedulers.includes(name));
  return problemOf(
    resource,
    ['spec', 'scheduler'],
    'SchedulerUnavailable',
    `This kernel has no scheduler ${scheduler}; load the module ${schedulerModule(scheduler)} or choose another scheduler. ` +
      `It has ${others.join(', ') || 'none'}.`,
  );
}

function checksOf({ spec }: VirtualServiceResource) {
  return [
    [['spec', 'healthCheck'], spec.healthCheck],
    [['spec', 'sorryServer', 'healthCheck'], spec.sorryServer?.healthCheck],
  ] as const;
}

/** Returns the problems that do not prevent a VirtualService from being served. */
export function warnOfVirtualService(
  resource: VirtualServiceResource,
): readonly (ObjectProblem | undefined)[] {
  return [
    warnOfTcpCheckOnUdp(resource),
    warnOfReportPort(resource),
    ...checksOf(resource).map(([checkPath, check]) =>
      warnOfUnpassableCheck(objectRefOf(resource), checkPath, check),
    ),
  ];
}

/**
 * Warns if the port on which servers report their load is a control port, such as that of SSH or the kubelet. A new
 * object with such a port is already rejected when it is parsed.
 */
function warnOfReportPort(resource: VirtualServiceResource): ObjectProblem | undefined {
  const port = resource.spec.weightPolicy?.metrics?.endpoint?.port;
  if (port === undefined || !controlPorts.includes(port)) return undefined;
  return problemOf(
    resource,
    ['spec', 'weightPolicy', 'metrics', 'endpoint', 'port'],
    'ControlPort',
    `Port ${port} belongs to the control plane, so directors fetch no load reports from it. Let the real servers ` +
      'report on another port.',
  );
}

/**
 * For each type of check, whether it speaks a TCP protocol that a UDP service does not offer on the same port. `https`
 * does not count, because a server for HTTP/3 over UDP usually has HTTPS on the same port.
 */
const isTcpOnlyCheck: Readonly<Record<HealthCheckType, boolean>> = {
  http: true,
  smtp: true,
  grpc: true,
  tcp: false,
  https: false,
  udp: false,
  dns: false,
  icmp: false,
  script: false,
  none: false,
};

/**
 * Warns of a check that needs TCP on a UDP port. A check without its own port probes the ports that serve clients, and
 * those of a UDP service do not speak HTTP.
 */
export function warnOfTcpCheckOnUdp(resource: VirtualServiceResource): ObjectProblem | undefined {
  const { healthCheck, ports } = resource.spec;
  const type = healthCheckTypes.find((name) => isTcpOnlyCheck[name] && healthCheck?.[name] !== undefined);
  if (type === undefined || healthCheck?.port !== undefined) return undefined;
  const udpPort = ports.find(({ protocol }) => protocol === 'UDP');
  if (udpPort === undefined) return undefined;
  return problemOf(
    resource,
    ['spec', 'healthCheck'],
    'HealthCheckPort',
    `The ${type} check probes the real servers at the port of ${udpPort.port}/UDP, but over TCP. ` +
      `Write the port that serves ${type} into healthCheck.port, or use a udp or dns check.`,
  );
}

/**
 * Rejects `sourceRanges` and `portGrouping: Together` on an address that another program manages. Directors do write
 * iptables rules for the ports of such an address, but none that rejects packets, because the host's own programs use
 * it too. So source ranges would not be enforced there.
 * @param vip the first such address of the VirtualService, if it has any
 */
export function rejectManagedElsewhere(
  resource: VirtualServiceResource,
  vip: IpAddress | undefined,
): ObjectProblem | undefined {
  const { sourceRanges, portGrouping } = resource.spec;
  const field =
    sourceRanges.length > 0 ? 'sourceRanges' : portGrouping === 'Together' ? 'portGrouping' : undefined;
  if (vip === undefined || field === undefined) return undefined;
  return problemOf(
    resource,
    ['spec', field],
    'NeedsPacketRules',
    `needs iptables rules that directors do not create for ${vip}, because another program manages that address, ` +
      'as with "announce: { none: {} }" in its AddressPool. Remove the field, or use an address of another pool.',
  );
}

/**
 * Compares source ranges with the VIPs. If a VIP's family has no range, it is unclear whether no client or every client
 * may connect, so the VirtualService is rejected.
 */
export function rejectSourceRanges(
  resource: VirtualServiceResource,
  vips: readonly IpAddress[],
): ObjectProblem | undefined {
  const { sourceRanges, missingAddresses } = resource.spec;
  if (sourceRanges.length === 0) return undefined;
  const families = new Set(vips.map(ipFamily));
  // An address of the other family may come later.
  if (missingAddresses === 'LeaveOut')
    for (const { family } of requestedAddresses(resource.spec)) families.add(family);
  const unmatchedIndex = sourceRanges.findIndex(({ address }) => !families.has(ipFamily(address)));
  const unmatchedRange = sourceRanges[unmatchedIndex];
  if (unmatchedRange !== undefined) {
    const family = ipFamily(unmatchedRange.address);
    return problemOf(
      resource,
      ['spec', 'sourceRanges', unmatchedIndex],
      'SourceRangeFamilyMismatch',
      `${formatCidr(unmatchedRange)} is ${family}, and this VirtualService has no ${family} address; remove one or add the other.`,
    );
  }
  const vipWithoutRange = vips.find(
    (vip) => !sourceRanges.some(({ address }) => ipFamily(address) === ipFamily(vip)),
  );
  return vipWithoutRange === undefined
    ? undefined
    : problemOf(
        resource,
        ['spec', 'sourceRanges'],
        'SourceRangeFamilyMismatch',
        `No source range is ${ipFamily(vipWithoutRange)}, so no client could connect to ${vipWithoutRange}; add one (::/0 or 0.0.0.0/0 for all clients).`,
      );
}

function problemOf(
  resource: VirtualServiceResource,
  path: FieldPath,
  reason: Reason,
  message: string,
): ObjectProblem {
  return { object: objectRefOf(resource), path, reason, message };
}

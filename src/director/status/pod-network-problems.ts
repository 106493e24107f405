import { objectRefOf, type DirectorConfiguration } from '#api';
import { hasTrait } from '#host-network/pure';
import type { ClusterFacts, DesiredState, Rejection } from '#plan';
import type { HostState } from '../host/host-state.ts';
import type { ProblemStatus } from '../source/desired-source.ts';

const warning = {
  where: 'iptables',
  object: undefined,
  severity: 'warning',
  reason: 'NftablesNeeded',
} as const;

const acceptedTooEarlyWarning: ProblemStatus = {
  ...warning,
  message:
    'Open connections can break when a VIP moves, or on their way to a transparent cache: another program accepts ' +
    'packets in mangle PREROUTING, and this kernel lacks the nftables modules that would mark them afterwards. ' +
    'For Calico, set iptablesMangleAllowAction: Return in the FelixConfiguration.',
};

const overlayLoopWarning: ProblemStatus = {
  ...warning,
  message:
    'Packets of grouped ports and port ranges can loop in the overlay network, because this kernel lacks the ' +
    'nftables modules that would clear their mark. Use portGrouping: Separate with single ports, or another kernel.',
};

/**
 * Finds the problems that a pod network causes if the kernel has rejected chains of our nftables table
 * (`refusedChains`). The chains `kept-connections` and `intercepted` mark packets that a pod network has accepted
 * before our iptables rules. `spent-marks` clears our marks, so that an overlay does not copy them to its outer packet.
 * Every call returns the same object for the same problem.
 */
export function findPodNetworkProblems({
  refusedChains = [],
  links,
  packetRules,
}: HostState): readonly ProblemStatus[] {
  const cannotRestoreMarks =
    refusedChains.includes('kept-connections') || refusedChains.includes('intercepted');
  // The trait `marked` means that a service of some VIP is selected by a firewall mark.
  const cannotClearMarks =
    refusedChains.includes('spent-marks') &&
    packetRules !== undefined &&
    hasTrait(packetRules, 'marked') &&
    links.some(({ kind }) => kind === 'vxlan' || kind === 'geneve');
  return [
    ...(cannotRestoreMarks ? [acceptedTooEarlyWarning] : []),
    ...(cannotClearMarks ? [overlayLoopWarning] : []),
  ];
}

/**
 * Warns if a pod bridge may be mistaken for an uplink. A director tells them apart only by the Nodes' `podCIDRs`.
 * Packets from an uplink bypass kube-proxy, so IPVS would send the connections of the bridge's pods to another node.
 * That node responds with the VIP as its source address. The master holds the VIP itself, and so drops the response.
 */
export function adviseOnUnknownPodNetwork(
  desired: DesiredState,
  { uplinkHistory: { uplinks } }: HostState,
  {
    cluster,
    configuration,
  }: { readonly cluster: ClusterFacts | undefined; readonly configuration: DirectorConfiguration },
): readonly Rejection[] {
  const lacksPodCidrs = cluster?.podCidrs.length === 0 && cluster.nodeAddresses.length > 0;
  if (!lacksPodCidrs || configuration.uplinks !== undefined || uplinks.length < 2) return [];
  const message =
    `No Node has spec.podCIDR, so this director takes ${uplinks
      .map(({ name }) => name)
      .join(', ')} for uplinks. If one of them is ` +
    'the bridge of its pods, they cannot reach this VIP while the director holds it. Give the Nodes spec.podCIDR, or ' +
    "list the real uplinks under uplinks in the director's configuration.";
  return desired.accepted.virtualServices
    .filter(({ spec }) => spec.forwarding.deliverTo === 'Node')
    .map((resource) => ({
      object: objectRefOf(resource),
      path: ['spec', 'forwarding', 'deliverTo'],
      severity: 'warning',
      reason: 'PodNetworkUnknown',
      message,
    }));
}

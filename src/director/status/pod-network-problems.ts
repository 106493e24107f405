import { hasTrait } from '#host-network/pure';
import type { HostState } from '../host/host-state.ts';
import type { ProblemStatus } from '../source/desired-source.ts';

const warning = {
  where: 'iptables',
  object: undefined,
  severity: 'warning',
  reason: 'NftablesNeeded',
} as const;

const acceptedTooEarly: ProblemStatus = {
  ...warning,
  message:
    'Open connections can break when a VIP moves, or on their way to a transparent cache: another program accepts ' +
    'packets in mangle PREROUTING, and this kernel lacks the nftables modules that would mark them afterwards. ' +
    'For Calico, set iptablesMangleAllowAction: Return in the FelixConfiguration.',
};

const markedOverlay: ProblemStatus = {
  ...warning,
  message:
    'Packets of grouped ports and port ranges can loop in the overlay network, because this kernel lacks the ' +
    'nftables modules that would clear their mark. Use portGrouping: Separate with single ports, or another kernel.',
};

/** Finds what goes wrong beside a pod network without our nftables table. Each problem keeps its identity. */
export function findPodNetworkProblems({
  refusedChains = [],
  links,
  packetRules,
}: HostState): readonly ProblemStatus[] {
  const losesMarks = refusedChains.includes('kept-connections') || refusedChains.includes('intercepted');
  const keepsMarks =
    refusedChains.includes('spent-marks') &&
    packetRules !== undefined &&
    hasTrait(packetRules, 'marked') &&
    links.some(({ kind }) => kind === 'vxlan' || kind === 'geneve');
  return [...(losesMarks ? [acceptedTooEarly] : []), ...(keepsMarks ? [markedOverlay] : [])];
}

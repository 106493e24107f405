import type { AddressPoolResource } from '#api';
import type { IpAddress, Reason } from '#base';
import { createAddressPolicy, type AddressPolicy } from '../addresses/address-policy.ts';
import { compilePools, type Pools } from '../addresses/pools.ts';
import type { DirectorFacts, NamespaceLabels } from '../types.ts';

/** An address that an object wants to send traffic to. */
export interface ServerCandidate {
  readonly address: IpAddress;
  readonly namespace: string;
  /** Whether the address is confirmed to be a pod of the namespace. Any other must be allowed by an AddressPool. */
  readonly isPod: boolean;
  /** Inclusive ranges of the ports that would receive traffic. */
  readonly ports: readonly { readonly port: number; readonly endPort: number }[];
}

export interface ServerRejection {
  readonly reason: Reason;
  /** The rest of a sentence about the address. */
  readonly why: string;
  /**
   * If set, an endpoint that is already in a slice stays there, and each director decides whether to keep serving it.
   */
  readonly sparesServed?: boolean;
}

/** Finds the pods of all namespaces that have an address. */
interface PodsByAddress {
  podsWithAddress(ip: IpAddress): readonly { readonly namespace: string; readonly isHostNetwork: boolean }[];
}

/** `rejectServer` with its rules. */
export interface ServerPolicy {
  /** @param pods undefined outside a cluster */
  refusalOf(candidate: ServerCandidate, pods?: PodsByAddress): ServerRejection | undefined;
}

export interface ServerPolicyInput {
  readonly facts: DirectorFacts;
  readonly addressPools: readonly AddressPoolResource[];
  readonly namespaceLabels: NamespaceLabels | undefined;
  /** Whether an AddressPool is unreadable, so that more real servers may be allowed than is known. @default false */
  readonly lacksAddressPools?: boolean | undefined;
}

/** For the controller and the L7 switch. Directors check the addresses of slices again, in case one is forged. */
export function createServerPolicy(input: ServerPolicyInput): ServerPolicy {
  const rules = {
    policy: createAddressPolicy(input.facts),
    pools: compilePools(input.addressPools, input.namespaceLabels),
    lacksAddressPools: input.lacksAddressPools,
  };
  return { refusalOf: (candidate, pods) => rejectServer(candidate, rules, pods) };
}

export interface ServerRules extends Pick<ServerPolicyInput, 'lacksAddressPools'> {
  readonly policy: AddressPolicy;
  readonly pools: Pools;
  /** Packets to a server with one of these addresses would never leave the director. @default unknown */
  readonly vips?: { has(ip: IpAddress): boolean };
}

/** The one rule for which address may be a real server, a sorry server or a server of the L7 switch. */
export function rejectServer(
  { address, namespace, isPod, ports }: ServerCandidate,
  { policy, pools, vips, lacksAddressPools = false }: ServerRules,
  pods?: PodsByAddress,
): ServerRejection | undefined {
  const allowed = pools.allowedControlPorts(namespace, address);
  const verdict = policy.checkRealServer(
    address,
    isPod ? 'Pod' : allowed.length > 0 ? 'ControlPlane' : 'Static',
  );
  if (verdict !== undefined) return verdict;
  // The address of a node is a loop only on the ports of its services, which `findLoop` knows.
  if (vips?.has(address) === true && !pools.nodeAddresses.includes(address))
    return { reason: 'AddressIsVirtual', why: 'is a virtual address' };
  const refusals: readonly (ServerRejection | undefined)[] = [
    isPod || pools.realServerSet(namespace).has(address)
      ? undefined
      : {
          reason: 'RealServerNotAllowed',
          why: `lies in no realServerCIDRs of an AddressPool that admits namespace ${namespace}`,
          sparesServed: lacksAddressPools,
        },
    ...ports.map(({ port, endPort }) =>
      policy.checkRealServerPort(address, port, endPort, listIfOpen(address, pools), allowed),
    ),
    isPod ? undefined : rejectForeignPod(address, namespace, pods),
  ];
  return refusals.find((one) => one && one.sparesServed !== true) ?? refusals.find((one) => one);
}

/** An address whose ports are left to the host leads to the director, as the VIPs of the service itself do. */
export function listIfOpen(address: IpAddress, pools: Pick<Pools, 'isOpen'>): readonly IpAddress[] {
  return pools.isOpen(address) ? [address] : [];
}

/** Completes the sentence about a rejected address. */
export function describeServerRejection(
  address: IpAddress,
  { reason, why }: ServerRejection,
  role: 'real server' | 'sorry server',
): string {
  if (reason === 'AddressIsVirtual') return `${address} ${why}; a ${role} there would be a loop.`;
  if (reason === 'RealServerNotAllowed')
    return `${address} ${why}; add its network there if it may receive traffic.`;
  const isGrantable = reason === 'AddressOfApiServer' || reason === 'ControlPort';
  const remedy = isGrantable ? ', unless an AddressPool for this namespace has allowedControlPorts' : '';
  return `${address} ${why}; it cannot be a ${role}${remedy}.`;
}

/** Some network plugins ignore the podCIDRs of nodes. A pod on the host network does not own its address. */
function rejectForeignPod(
  address: IpAddress,
  namespace: string,
  pods: PodsByAddress | undefined,
): ServerRejection | undefined {
  const foreign = pods
    ?.podsWithAddress(address)
    .find((pod) => !pod.isHostNetwork && pod.namespace !== namespace);
  return (
    foreign && {
      reason: 'ForeignPodAddress',
      why: `is the address of a pod of namespace ${foreign.namespace}`,
    }
  );
}

/** The reason used when an EndpointSlice names a pod that does not exist or has another address. */
export const podNotConfirmed = 'PodNotConfirmed';

interface ClaimingEndpoint {
  readonly address: IpAddress;
  readonly target:
    | {
        readonly kind: string;
        readonly namespace: string;
        readonly name: string;
        readonly uid: string | undefined;
      }
    | undefined;
}

interface PodIdentity {
  readonly namespace: string;
  readonly uid: string;
  readonly ips: readonly IpAddress[];
  readonly isHostNetwork: boolean;
}

/**
 * Finds the pod behind an endpoint. Any writer of an EndpointSlice can claim one, and a hand-written endpoint often
 * names none or omits its uid.
 * @param namespace the namespace of the Service
 * @returns undefined for a static address
 */
export function confirmPod<Pod extends PodIdentity>(
  { address, target }: ClaimingEndpoint,
  namespace: string,
  pods: {
    pod(namespace: string, name: string): Pod | undefined;
    podsWithAddress(ip: IpAddress): readonly Pod[];
  },
): Pod | ServerRejection | undefined {
  if (target?.kind !== 'Pod') {
    // A pod on the host network does not own its address, and two pods can have one while the first is being removed.
    const owners = pods.podsWithAddress(address).filter(({ isHostNetwork }) => !isHostNetwork);
    return owners.every((pod) => pod.namespace === namespace) ? owners[0] : undefined;
  }
  if (target.namespace !== namespace)
    return { reason: 'ForeignPod', why: `claims to be pod ${target.name} of namespace ${target.namespace}` };
  const pod = pods.pod(namespace, target.name);
  return pod !== undefined && pod.uid === (target.uid ?? pod.uid) && pod.ips.includes(address)
    ? pod
    : { reason: podNotConfirmed, why: `claims to be pod ${target.name}, but that pod does not have it` };
}

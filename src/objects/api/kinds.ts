import type * as z from 'zod';
import { addressPoolRules } from './address-pool/address-pool-rules.ts';
import { addressPoolStatusSchema } from './address-pool/address-pool-status.ts';
import { addressPoolSpecSchema } from './address-pool/address-pool.ts';
import { balancingPolicyRules, balancingPolicySpecSchema } from './balancing-policy/balancing-policy.ts';
import { bgpPeerRules, bgpPeerSpecSchema } from './bgp-peer/bgp-peer.ts';
import { bgpPeerStatusSchema } from './bgp-peer/bgp-peer-status.ts';
import type { CelRule } from './schema/cel.ts';
import { directorStatusSchema } from './director/director-status.ts';
import { directorRules, directorSpecSchema } from './director/director.ts';
import {
  addressPoolColumns,
  balancingPolicyColumns,
  bgpPeerColumns,
  directorColumns,
  realServerColumns,
  realServerSliceColumns,
  virtualAddressColumns,
  virtualServiceColumns,
  type PrinterColumn,
} from './printer-columns.ts';
import { realServerRules } from './real-server/real-server-rules.ts';
import { realServerSliceRules } from './real-server/real-server-slice-rules.ts';
import { realServerSliceSpecSchema } from './real-server/real-server-slice.ts';
import { realServerStatusSchema } from './real-server/real-server-status.ts';
import { realServerSpecSchema } from './real-server/real-server.ts';
import { virtualAddressSpecSchema } from './virtual-address/virtual-address.ts';
import { virtualServiceRules } from './virtual-service/virtual-service-rules.ts';
import { virtualServiceStatusSchema } from './virtual-service/virtual-service-status.ts';
import { virtualServiceSpecSchema } from './virtual-service/virtual-service.ts';

/** What Kubernetes and the generated API reference need to know about a kind, in addition to its fields. */
export interface KindDescription {
  readonly kind: string;
  readonly plural: string;
  readonly singular: string;
  readonly shortName: string;
  readonly scope: 'Namespaced' | 'Cluster';
  /** Whether the operator writes the kind for its own use. Users may read it. */
  readonly isInternal?: boolean;
  /** The description, in whole sentences, with which `kubectl explain` and the API reference begin. */
  readonly purpose: string;
  readonly spec: z.ZodType;
  /** Undefined if the kind has no status. */
  readonly status: z.ZodObject | undefined;
  /**
   * The validation rules. `guarantee` says what holds for every valid object, and `directorOnlyCheck` what the CEL rules
   * cannot check. Both are sentences for the API reference.
   */
  readonly rules: readonly {
    readonly name: string;
    readonly guarantee: string;
    readonly cel: readonly CelRule[];
    readonly directorOnlyCheck?: string;
  }[];
  readonly columns: readonly PrinterColumn[];
  /** The fields that `kubectl get --field-selector` supports. */
  readonly selectableFields: readonly string[];
}

export const kindDescriptions: readonly KindDescription[] = [
  {
    kind: 'VirtualService',
    plural: 'virtualservices',
    singular: 'virtualservice',
    shortName: 'lvsvs',
    scope: 'Namespaced',
    purpose:
      'A VirtualService defines the virtual IP addresses (VIPs) and ports that clients connect to, and how ' +
      'connections are balanced. RealServers in the same namespace reference it.',
    spec: virtualServiceSpecSchema,
    status: virtualServiceStatusSchema,
    rules: virtualServiceRules,
    columns: virtualServiceColumns,
    selectableFields: [],
  },
  {
    kind: 'RealServer',
    plural: 'realservers',
    singular: 'realserver',
    shortName: 'lvsrs',
    scope: 'Namespaced',
    purpose:
      'A RealServer adds one or more servers to a VirtualService: static addresses, pods that match a selector, ' +
      'or the pods of a Service. A VirtualService can have several RealServers with different weights.',
    spec: realServerSpecSchema,
    status: realServerStatusSchema,
    rules: realServerRules,
    columns: realServerColumns,
    selectableFields: ['.spec.virtualServiceRef.name'],
  },
  {
    kind: 'RealServerSlice',
    plural: 'realserverslices',
    singular: 'realserverslice',
    shortName: 'lvsrss',
    scope: 'Namespaced',
    isInternal: true,
    purpose:
      'A RealServerSlice lists up to 100 endpoints of a RealServer. It is internal: the controller writes it, ' +
      'directors read it, and changes by users are reverted.',
    spec: realServerSliceSpecSchema,
    status: undefined,
    rules: realServerSliceRules,
    columns: realServerSliceColumns,
    selectableFields: ['.spec.virtualServiceName', '.spec.realServerName'],
  },
  {
    kind: 'AddressPool',
    plural: 'addresspools',
    singular: 'addresspool',
    shortName: 'lvspool',
    scope: 'Cluster',
    purpose:
      'An AddressPool defines which VIPs and real server addresses a namespace may use. A namespace that no ' +
      'AddressPool allows is not served.',
    spec: addressPoolSpecSchema,
    status: addressPoolStatusSchema,
    rules: addressPoolRules,
    columns: addressPoolColumns,
    selectableFields: [],
  },
  {
    kind: 'VirtualAddress',
    plural: 'virtualaddresses',
    singular: 'virtualaddress',
    shortName: 'lvsvip',
    scope: 'Cluster',
    isInternal: true,
    purpose:
      'A VirtualAddress records which VirtualServices hold a VIP. The controller creates one for each address in ' +
      'use and names it after the address, with "-" in place of ":". A VirtualService keeps its address until it ' +
      'is deleted or requests another one.',
    spec: virtualAddressSpecSchema,
    status: undefined,
    rules: [],
    columns: virtualAddressColumns,
    selectableFields: [],
  },
  {
    kind: 'Director',
    plural: 'directors',
    singular: 'director',
    shortName: 'lvsdir',
    scope: 'Cluster',
    purpose:
      'A Director represents a node that forwards connections with IPVS, and has the name of that node. The ' +
      'director process creates the object and writes its status. Edit the spec to put the director into ' +
      'maintenance.',
    spec: directorSpecSchema.prefault({}),
    status: directorStatusSchema,
    rules: directorRules,
    columns: directorColumns,
    selectableFields: [],
  },
  {
    kind: 'BalancingPolicy',
    plural: 'balancingpolicies',
    singular: 'balancingpolicy',
    shortName: 'lvspolicy',
    scope: 'Namespaced',
    purpose:
      'A BalancingPolicy configures balancing for Services of type LoadBalancer and for Gateways, which have no ' +
      'such fields. They reference it by name.',
    spec: balancingPolicySpecSchema,
    status: undefined,
    rules: balancingPolicyRules,
    columns: balancingPolicyColumns,
    selectableFields: [],
  },
  {
    kind: 'BGPPeer',
    plural: 'bgppeers',
    singular: 'bgppeer',
    shortName: 'lvspeer',
    scope: 'Cluster',
    purpose:
      'A BGPPeer is a router to which directors announce the VIPs of AddressPools with announce.routed. The status ' +
      'of each Director has the state of its sessions.',
    spec: bgpPeerSpecSchema,
    status: bgpPeerStatusSchema,
    rules: bgpPeerRules,
    columns: bgpPeerColumns,
    selectableFields: [],
  },
];

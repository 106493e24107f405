/**
 * MetalLB's configuration, whichever of its formats it came in. A `Field` is a YAML value that knows its file and line,
 * and a `Note` tells the user what differs after the import.
 */
import type { LabelSelector } from '#api';
import type { Note, SourceLocation } from '../notes.ts';
import type { Field } from './field.ts';

export interface MetalLbPool {
  readonly name: string;
  readonly at: SourceLocation;
  readonly labels: Readonly<Record<string, string>>;
  readonly addresses: Field;
  readonly autoAssign: boolean;
  readonly avoidBuggyIPs: Field;
  /** `serviceAllocation`, which the old formats lack. */
  readonly allocation: Field | undefined;
  readonly notes: readonly Note[];
}

/** A peer or a BFD profile. */
export interface NamedSpec {
  readonly name: string;
  readonly namespace?: string | undefined;
  readonly at: SourceLocation;
  readonly spec: Field;
}

/** How a BGP advertisement announces its pools. */
export interface Route {
  /** The names of the peers that get the route. If it is empty, all peers do. */
  readonly peers: readonly string[];
  /** Each is the value of a community, such as `65535:65282`, or an alias for one. */
  readonly communities: readonly Field[];
  readonly localPreference: number | undefined;
}

export interface Advertisement {
  readonly protocol: 'layer2' | 'bgp';
  readonly at: SourceLocation;
  /** If both `pools` and `poolSelectors` are empty, the advertisement applies to all pools. */
  readonly pools: readonly { readonly name: string; readonly at: SourceLocation }[];
  readonly poolSelectors: readonly LabelSelector[];
  /** A node must match one of them to announce. If the list is empty, all nodes announce. */
  readonly nodeSelectors: readonly LabelSelector[];
  /** MetalLB's `preferredNodeSelectors`. */
  readonly preferredNodeSelectors: readonly { readonly weight: number; readonly selector: LabelSelector }[];
  /** If there is none, MetalLB announces on all interfaces. */
  readonly interfaces?: readonly { readonly name: string; readonly at: SourceLocation }[];
  /** Empty for L2. */
  readonly routes: readonly Route[];
  readonly notes: readonly Note[];
}

/** A Service of type LoadBalancer that MetalLB serves. */
export interface MetalLbService {
  readonly namespace: string;
  readonly name: string;
  readonly object: Field;
  readonly addresses: readonly string[];
}

export interface MetalLbConfiguration {
  readonly pools: MetalLbPool[];
  readonly advertisements: Advertisement[];
  readonly peers: NamedSpec[];
  readonly bfdProfiles: NamedSpec[];
  /** The values of BGP communities, by their aliases. */
  readonly communities: Map<string, string>;
  readonly services: MetalLbService[];
  /** The notes for the user, about differences from MetalLB, that belong to no pool. */
  readonly notes: Note[];
}

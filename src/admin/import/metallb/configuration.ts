/** MetalLB's configuration, whichever of its formats it came in. */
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
  /** Without any, all peers get it. */
  readonly peers: readonly string[];
  /** Numbers or aliases. */
  readonly communities: readonly Field[];
  readonly localPreference: number | undefined;
}

export interface Advertisement {
  readonly protocol: 'layer2' | 'bgp';
  readonly at: SourceLocation;
  /** Without names and selectors, it applies to all pools. */
  readonly pools: readonly { readonly name: string; readonly at: SourceLocation }[];
  readonly poolSelectors: readonly LabelSelector[];
  /** A node must match one of them. Without any, all nodes announce. */
  readonly nodeSelectors: readonly LabelSelector[];
  readonly preferences: readonly { readonly weight: number; readonly selector: LabelSelector }[];
  /** Without any, MetalLB announces on all. */
  readonly interfaces?: readonly { readonly name: string; readonly at: SourceLocation }[];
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
  /** The notes that belong to no pool. */
  readonly notes: Note[];
}

import type { IpAddress, ObjectKey } from '#base';

/** A Service or Gateway, reduced to what decides its addresses. Its VirtualService may not exist yet. */
export interface AddressOwner {
  readonly kind: 'Service' | 'Gateway';
  readonly namespace: string;
  readonly name: string;
  /** The key of its VirtualService. */
  readonly key: ObjectKey;
  /** RFC 3339. */
  readonly createdAt: string;
  /** `foreign`: another program serves it. `refused`: it gets no VirtualService until its user corrects it. */
  readonly state: 'ours' | 'refused' | 'foreign';
  /** Whether a backup program has marked it as restored. */
  readonly isRestoredFromBackup: boolean;
  readonly ports: readonly { readonly protocol: string; readonly port: number }[];
  /** The addresses in its spec or in our annotation. */
  readonly requestedIps: readonly IpAddress[];
  /** The addresses in its status, which clients know. */
  readonly statusIps: readonly IpAddress[];
  /** The addresses that the controller has recorded on it, in this cluster or before a backup. */
  readonly recordedIps: readonly IpAddress[];
  /**
   * The addresses in the annotation of another load balancer, if its spec and our annotation request none. `key` is the
   * name of that annotation.
   */
  readonly foreignAddressAnnotation: { readonly key: string; readonly ips: readonly IpAddress[] } | undefined;
  /** The pool in the annotation of another load balancer, if ours is absent. */
  readonly foreignPoolAnnotation: { readonly key: string; readonly value: string } | undefined;
  /**
   * The key with which owners ask to share a VIP, as with MetalLB's `allow-shared-ip`. It is from our annotation, or
   * else from that of another load balancer.
   */
  readonly sharingKey: string | undefined;
}

export interface AddressOwners {
  list(): readonly AddressOwner[];
  /**
   * Reports each change by the key of the owner's VirtualService. The owner is undefined if it is gone.
   * @returns a function that unsubscribes
   */
  follow(onChange: (key: ObjectKey, owner: AddressOwner | undefined) => void): () => void;
}

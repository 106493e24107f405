import type * as z from 'zod';
import { cidr, fields, flag, integer, ipRange, namespaceOrAll, set } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import { labelSelector, matchesLabels } from '../schema/label-selector.ts';
import type { Metadata, apiVersion } from '../schema/metadata.ts';

/** Also of an address that lies in no pool any more. */
export const defaultKeepReleasedSeconds = 300;

export const addressPoolSpecSchema = fields({
  addresses: set(ipRange(), 0, 256)
    .prefault([])
    .describe(
      'Virtual addresses of the pool: networks (192.0.2.0/24) or ranges (192.0.2.10-192.0.2.20). Every address of a network is usable.',
    ),
  namespaces: set(namespaceOrAll(), 0, 256)
    .default([])
    .describe(
      'Namespaces that may use the pool for their VirtualServices and RealServers; "*" admits all. Empty, without a ' +
        'namespaceSelector: no namespace may.',
    ),
  namespaceSelector: labelSelector()
    .optional()
    .describe(
      'Namespaces with these labels may use the pool too. Who may label a namespace decides then who may use it; ' +
        'the label kubernetes.io/metadata.name is always its name. Empty: all namespaces. Needs a cluster.',
    ),
  default: flag()
    .default(false)
    .describe('VirtualServices that name neither an address nor a pool take theirs from here.'),
  shareAddressesWith: set(namespaceOrAll(), 1, 256)
    .optional()
    .describe(
      'An address belongs to the namespace that has it first. VirtualServices of these namespaces may use its free ports ' +
        'nevertheless, if the pool admits them; "*" means all. Omitted: only where the VirtualService that has it says so.',
    ),
  keepReleasedSeconds: integer(0, 30 * 24 * 3600)
    .default(defaultKeepReleasedSeconds)
    .describe(
      'How long an address is kept for a VirtualService that was deleted. One that is made again with the same namespace and ' +
        'name gets it back. At least 300 where no controller saw the deletion, as after a restore.',
    ),
  announce: fields({
    l2: fields({
      spread: flag()
        .default(false)
        .describe(
          'True: each director has a part of the addresses, and gets it back a minute after it returns. False: one director ' +
            'has all of them, and they stay where they are when another one returns.',
        ),
      allowedNodes: labelSelector()
        .optional()
        .describe(
          'Only directors on nodes with these labels can have the addresses: no other one takes over. Default: all. Needs a ' +
            'cluster.',
        ),
      preferredNodes: labelSelector()
        .optional()
        .describe(
          'Directors on nodes with these labels have the addresses whenever one of them can. Default: all directors are ' +
            'equal. Needs a cluster.',
        ),
    })
      .optional()
      .describe(
        'Directors share the addresses: one has them and answers for them in its network, and another takes over when it ' +
          'fails. Needs an address in the network of the directors. Without a cluster, directors share all addresses when ' +
          'their configuration has the field failover.',
      ),
    routed: fields({})
      .optional()
      .describe(
        'Every director has the addresses, and answers for none of them in its network. Your routers decide which one gets ' +
          'the packets.',
      ),
    none: fields({})
      .optional()
      .describe(
        'The addresses are put on the directors by another program, such as keepalived or the network configuration. ' +
          'Directors use them as they are: they neither add, announce nor remove them, and leave their other ports alone.',
      ),
  })
    .optional()
    .describe(
      'How the network learns where the addresses are: one of l2, routed and none. Omitted: a director adds and announces ' +
        'them. Of several directors in a network, the first one has them, and no other takes over.',
    ),
  realServerCIDRs: set(cidr(), 0, 256)
    .prefault([])
    .describe('Networks that static RealServer addresses of these namespaces may lie in. Empty: none.'),
});

export type AddressPoolSpec = Immutable<z.output<typeof addressPoolSpecSchema>>;

/** An AddressPool as written by an administrator, parsed, with defaults applied. Cluster-wide. */
export interface AddressPoolResource {
  readonly apiVersion: typeof apiVersion;
  readonly kind: 'AddressPool';
  readonly metadata: Metadata;
  readonly spec: AddressPoolSpec;
  readonly status?: Readonly<Record<string, unknown>>;
}

/**
 * Whether VirtualServices and RealServers of a namespace may use the pool: it is listed, or its labels are selected.
 * @param labels of the namespace; undefined: not known, so that no selector admits it.
 */
export function isNamespaceAdmitted(
  { namespaces, namespaceSelector }: Pick<AddressPoolSpec, 'namespaces' | 'namespaceSelector'>,
  namespace: string,
  labels: Readonly<Record<string, string>> | undefined,
): boolean {
  if (namespaces.includes('*') || namespaces.includes(namespace)) return true;
  return namespaceSelector !== undefined && labels !== undefined && matchesLabels(namespaceSelector, labels);
}

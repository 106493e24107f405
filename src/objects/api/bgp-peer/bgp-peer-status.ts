import { lenientFields, text } from '../schema/fields.ts';
import { commonStatus, readStatus, type StatusOf } from '../schema/status-fields.ts';
import { warningsDescription } from '../schema/warnings.ts';
import type { BgpPeerResource } from './bgp-peer.ts';

/**
 * This status has no `Ready` and no `observedGeneration`. With them, tools that wait for objects (kstatus) would wait
 * forever for a router that is not in use, or after a rollback to a release that writes no such status.
 */
export const bgpPeerStatusSchema = lenientFields({
  conditions: commonStatus({
    Established: 'every director that the peer selects has an established session',
    Warnings: warningsDescription,
  }).conditions,
  established: text('two numbers, such as 1/2', /^\d+\/\d+$/, 16)
    .optional()
    .describe('Directors with an established session, out of all that the peer selects.'),
});

export type BgpPeerStatus = StatusOf<typeof bgpPeerStatusSchema>;

/** Reads the status and omits malformed or missing fields. Never throws. */
export function readBgpPeerStatus({ status }: Pick<BgpPeerResource, 'status'>): BgpPeerStatus {
  return readStatus(bgpPeerStatusSchema, status);
}

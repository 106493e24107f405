/** The table of reasons. Conditions, `status`, the page and docs/reference/reasons.md read it. */
import { addressReasons } from './address-reasons.ts';
import { checkReasons } from './check-reasons.ts';
import { directorReasons } from './director-reasons.ts';
import { failoverReasons } from './failover-reasons.ts';
import { gatewayReasons } from './gateway-reasons.ts';
import { manifestReasons } from './manifest-reasons.ts';
import { serverReasons } from './server-reasons.ts';

/** By the heading in the reference. */
export const reasonTable = {
  'Addresses and Services': addressReasons,
  'Real servers': serverReasons,
  'Health checks and clients': checkReasons,
  Directors: directorReasons,
  'Failover and BGP': failoverReasons,
  'Gateways, routes and Ingresses': gatewayReasons,
  Manifests: manifestReasons,
} as const;

export type FaultReason = (typeof reasonTable)[keyof typeof reasonTable][number]['rows'][number][0][number];

/**
 * The table of all reasons that report a fault. Conditions, `status`, the web page of `ui` and
 * docs/reference/reasons.md read it.
 */
import { addressReasons } from './address-reasons.ts';
import { checkReasons } from './check-reasons.ts';
import { directorReasons } from './director-reasons.ts';
import { failoverReasons } from './failover-reasons.ts';
import { gatewayReasons } from './gateway-reasons.ts';
import { manifestReasons } from './manifest-reasons.ts';
import { serverReasons } from './server-reasons.ts';

/** The keys are the headings in docs/reference/reasons.md. */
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

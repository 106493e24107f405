/** The table of reasons. Conditions, `status`, the page and docs/reference/reasons.md read it. */
import type { ErrorCode } from '../errors.ts';
import { addressReasons } from './address-reasons.ts';
import { checkReasons } from './check-reasons.ts';
import { directorReasons } from './director-reasons.ts';
import { failoverReasons } from './failover-reasons.ts';
import { gatewayReasons } from './gateway-reasons.ts';
import type { HarmlessReason } from './harmless-reason.ts';
import { manifestReasons } from './manifest-reasons.ts';
import type { ReasonGroup } from './reason-group.ts';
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

type ListedReason = (typeof reasonTable)[keyof typeof reasonTable][number]['rows'][number][0][number];

/** What a condition or a problem may give as its reason. An error brings its own hint, so its code needs no row. */
export type Reason = ListedReason | HarmlessReason | ErrorCode;

interface ReasonRow extends Omit<ReasonGroup, 'rows'> {
  readonly remedy: string | undefined;
}

let index: ReadonlyMap<string, ReasonRow> | undefined;

/** A reason without a row, such as one of a later release, counts as a warning. */
export function lookUpReason(reason: string): ReasonRow {
  index ??= new Map(
    Object.values<readonly ReasonGroup[]>(reasonTable)
      .flat()
      .flatMap(({ rows, ...group }) =>
        rows.flatMap(([names, , remedy]) => names.map((name) => [name, { ...group, remedy }] as const)),
      ),
  );
  return index.get(reason) ?? { severity: 'warning', remedy: undefined };
}

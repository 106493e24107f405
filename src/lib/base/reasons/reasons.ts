import type { ErrorCode } from '../errors.ts';
import type { harmlessReasons } from './harmless-reasons.ts';
import type { ReasonGroup } from './reason-group.ts';
import { reasonTable, type FaultReason } from './reason-table.ts';

/**
 * What a condition or a problem may give as its reason. An `LvsError` has its own hint, so its code needs no row in
 * `reasonTable`.
 */
export type Reason = FaultReason | keyof typeof harmlessReasons | ErrorCode;

interface ReasonRow extends Omit<ReasonGroup, 'rows'> {
  readonly remedy: string | undefined;
}

let rowsByReason: ReadonlyMap<string, ReasonRow> | undefined;

/**
 * Returns the severity, condition and remedy of a reason. One that is not in `reasonTable`, such as one of a later
 * release, counts as a warning.
 */
export function lookUpReason(reason: string): ReasonRow {
  rowsByReason ??= new Map(
    Object.values<readonly ReasonGroup[]>(reasonTable)
      .flat()
      .flatMap(({ rows, ...group }) =>
        rows.flatMap(([names, , remedy]) => names.map((name) => [name, { ...group, remedy }] as const)),
      ),
  );
  return rowsByReason.get(reason) ?? { severity: 'warning', remedy: undefined };
}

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

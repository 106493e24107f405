import type { Reason } from './reasons/reasons.ts';

/** Something that a user should repair. Types that also say where it is, or how severe, extend this one. */
export interface Problem<Name extends string = Reason> {
  /** CamelCase and stable, as in a condition: `InvalidValue`, `AddressNotInPool`. */
  readonly reason: Name;
  /** A sentence that a user can act on. */
  readonly message: string;
}

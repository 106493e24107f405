/** Something that a user should repair. Types that also say where it is, or how severe, extend this one. */
export interface Problem<Reason extends string = string> {
  /** CamelCase and stable, as in a condition: `InvalidValue`, `AddressNotInPool`. */
  readonly reason: Reason;
  /** A sentence that a user can act on. */
  readonly message: string;
}

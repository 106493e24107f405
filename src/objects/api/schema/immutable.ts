/** Deeply read-only. Parsed objects are shared between reconciles, so they are never changed in place. */
export type Immutable<T> = T extends string | number | boolean | bigint | undefined | null
  ? T
  : T extends readonly (infer Element)[]
    ? readonly Immutable<Element>[]
    : T extends object
      ? { readonly [Key in keyof T]: Immutable<T[Key]> }
      : T;

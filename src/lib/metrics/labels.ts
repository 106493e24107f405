/** Labels in the text format: `{protocol="TCP",port="80"}`. Formatted once, used for all metrics of one real server. */
export type LabelText<Name extends string> = string & {
  /** Exists only for the compiler, which accepts neither more nor fewer names. */
  readonly names: (name: Name) => Name;
};

export function labels<Values extends Readonly<Record<string, string>>>(
  values: Values,
): LabelText<keyof Values & string> {
  const pairs = Object.entries(values).map(([name, value]) => `${name}="${escapeLabelValue(value)}"`);
  return (pairs.length === 0 ? '' : `{${pairs.join(',')}}`) as LabelText<keyof Values & string>;
}

/** Appends labels. */
export function withLabels<Name extends string, More extends Readonly<Record<string, string>>>(
  text: LabelText<Name>,
  more: More,
): LabelText<Name | (keyof More & string)> {
  const added = labels(more);
  const joined = text === '' || added === '' ? text + added : `${text.slice(0, -1)},${added.slice(1)}`;
  return joined as LabelText<Name | (keyof More & string)>;
}

export function escapeLabelValue(value: string): string {
  return /[\\"\n]/.test(value)
    ? value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')
    : value;
}

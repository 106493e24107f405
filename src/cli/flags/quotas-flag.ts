import { defaultQuotas, makeQuotas, type Quotas } from '#cluster';
import { UsageError, type CommandInput, type Flag } from '../command.ts';

export const quotasFlag: Flag = {
  name: 'quotas',
  type: 'string',
  placeholder: 'NAME=NUMBER,...',
  description:
    'Quotas of the L7 switches in a cluster, such as namespace.conditions=500. The controller and the L7 switches ' +
    'need the same.',
};

/**
 * The limit of `total.ports`. Each listener port needs one of the 22,000 target ports of the L7 switch, and some must
 * stay free so that the search for a free one ends.
 */
const maxPorts = 20_000;

/** @throws UsageError */
export function readQuotas({ strings: { quotas = '' } }: Pick<CommandInput, 'strings'>): Quotas {
  const names = Object.entries(defaultQuotas).flatMap(([scope, scopeQuotas]) =>
    Object.keys(scopeQuotas).map((key) => `${scope}.${key}`),
  );
  const values = new Map<string, number>();
  for (const item of quotas === '' ? [] : quotas.split(',')) {
    const [name = '', text = ''] = item.trim().split(/=(.*)/);
    if (!names.includes(name))
      throw new UsageError(`--quotas: there is no quota "${name}". The quotas are ${names.join(', ')}`);
    const max = name === 'total.ports' ? maxPorts : 999_999_999;
    if (!/^[1-9]\d*$/.test(text) || Number(text) > max)
      throw new UsageError(`--quotas: ${name} must be a whole number from 1 to ${max}, not "${text}"`);
    values.set(name, Number(text));
  }
  return makeQuotas((name) => values.get(name));
}

import { requireOneOf, UsageError, type CommandInput, type Flag } from '../command.ts';

export const outputFlags: readonly Flag[] = [
  { name: 'output', short: 'o', type: 'string', placeholder: 'json', description: 'Output format.' },
  { name: 'json', type: 'boolean', description: 'The same as -o json.' },
];

export const schemaVersionFlag: Flag = {
  name: 'schema-version',
  type: 'string',
  placeholder: '1|2',
  description: 'Version of the JSON. With 2, hosts and clusters have the same shape. Default: 1.',
};

/** @throws UsageError */
export function readSchemaVersion(input: CommandInput, asJson: boolean): 1 | 2 {
  if (input.strings[schemaVersionFlag.name] === undefined) return 1;
  if (!asJson) throw new UsageError('--schema-version needs -o json');
  return requireOneOf(input, schemaVersionFlag.name, ['1', '2']) === '2' ? 2 : 1;
}

/** @throws UsageError for an unknown format */
export function isJson(input: CommandInput): boolean {
  if (input.strings['output'] === undefined) return input.booleans['json'] === true;
  return requireOneOf(input, 'output', ['json']) === 'json';
}

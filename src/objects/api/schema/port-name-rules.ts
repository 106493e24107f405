import { duplicateViolations } from './duplicates.ts';
import type { ResourceRule } from './problem.ts';

/** The maximum number of ports of one object. Media relays, game servers and passive FTP list hundreds. */
export const maxPorts = 1024;

/** The API server rejects rules that could compare all pairs of a longer list, because of their cost. */
const maxComparedPorts = 64;

/**
 * Returns a CEL rule that holds for each pair of ports of a list. It skips a long list, which only our own parser then
 * checks. The indexes are written out, because the API server's cost estimate ignores the test of the size.
 * @param holds takes the CEL expressions of two ports, and returns the CEL condition for them
 */
export function forEachPortPair(holds: (firstPort: string, secondPort: string) => string): string {
  const indexes = `[${Array.from({ length: maxComparedPorts }, (_, index) => index).join(', ')}]`;
  const earlier = `${indexes}.all(j, j >= i || ${holds('self[i]', 'self[j]')})`;
  return `self.size() > ${maxComparedPorts} || ${indexes}.all(i, i >= self.size() || ${earlier})`;
}

interface SpecWithPorts {
  readonly ports: readonly { readonly name?: string | undefined }[];
}

/**
 * Returns the rules for the port names of an object.
 *
 * @param why the message for a missing name, without the field path
 */
export function portNameRules(why: string): readonly ResourceRule<SpecWithPorts>[] {
  return [
    {
      name: 'PortNameMissing',
      promise: 'Every port has a name when there are several.',
      violations: ({ ports }) =>
        ports.length < 2
          ? []
          : ports.flatMap(({ name }, index) =>
              name === undefined ? [{ path: ['spec', 'ports', index, 'name'], message: why }] : [],
            ),
      cel: [
        {
          at: ['spec', 'ports'],
          rule: 'self.size() < 2 || self.all(p, has(p.name))',
          message: `name ${why}`,
          reason: 'FieldValueRequired',
        },
      ],
    },
    {
      name: 'DuplicatePortName',
      promise: 'Port names are unique.',
      violations: ({ ports }) => duplicateViolations(ports, ({ name }) => name, ['spec', 'ports'], 'name'),
      cel: [
        {
          at: ['spec', 'ports'],
          rule: forEachPortPair((p, q) => `!has(${p}.name) || !has(${q}.name) || ${p}.name != ${q}.name`),
          message: 'Port names are unique.',
        },
      ],
    },
  ];
}

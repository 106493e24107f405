import { duplicateViolations } from './duplicates.ts';
import type { ResourceRule } from './problem.ts';

/** The maximum number of ports of one object. Media relays, game servers and passive FTP list hundreds. */
export const maxPorts = 1024;

/** The API server rejects rules that could compare all pairs of a longer list, because of their cost. */
const maxComparedPorts = 64;

/**
 * Returns a CEL rule that holds for each pair of ports of a list. It skips a long list, which only our own parser then
 * checks. The indexes are written out, because the API server's cost estimate ignores the test of the size.
 * @param pairCondition takes the CEL expressions of two ports, and returns the CEL condition for them
 */
export function forEachPortPair(pairCondition: (firstPort: string, secondPort: string) => string): string {
  const indexes = `[${Array.from({ length: maxComparedPorts }, (_, index) => index).join(', ')}]`;
  const earlierPairsCel = `${indexes}.all(j, j >= i || ${pairCondition('self[i]', 'self[j]')})`;
  return `self.size() > ${maxComparedPorts} || ${indexes}.all(i, i >= self.size() || ${earlierPairsCel})`;
}

interface SpecWithPorts {
  readonly ports: readonly { readonly name?: string | undefined }[];
}

/**
 * Returns the rules for the port names of an object.
 *
 * @param missingNameMessage the message for a missing name, without the field path
 */
export function portNameRules(missingNameMessage: string): readonly ResourceRule<SpecWithPorts>[] {
  return [
    {
      name: 'PortNameMissing',
      guarantee: 'Every port has a name when there are several.',
      violations: ({ ports }) =>
        ports.length < 2
          ? []
          : ports.flatMap(({ name }, index) =>
              name === undefined
                ? [{ path: ['spec', 'ports', index, 'name'], message: missingNameMessage }]
                : [],
            ),
      cel: [
        {
          at: ['spec', 'ports'],
          rule: 'self.size() < 2 || self.all(p, has(p.name))',
          message: `name ${missingNameMessage}`,
          reason: 'FieldValueRequired',
        },
      ],
    },
    {
      name: 'DuplicatePortName',
      guarantee: 'Port names are unique.',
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

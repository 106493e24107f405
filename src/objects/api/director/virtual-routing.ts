import type * as z from 'zod';
import { ipBits, ipFamily } from '#base';
import { fields, integer, ipAddress, list, text } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import type { ObjectRule } from '../schema/problem.ts';

const argumentLines = (description: string) =>
  list(text(description, /^[\w:][\w.:/ -]*$/, 1024), 1, 1024).optional();

const entrySchema = fields({
  vip: ipAddress().describe('The VIP or gateway address that the entry follows.'),
  // A VIP is bound as a single address, which gives the host no route to its subnet. With this field, the director adds
  // that route. It also names the VIP as the source (`src`) of that route, and of the routes whose gateway is in the
  // subnet.
  prefixLength: integer(1, 127)
    .optional()
    .describe(
      'The subnet of the address. Unless the host has its own address there, it gets a route to that subnet, and ' +
        'uses this address as the source for it and its gateways.',
    ),
  routes: argumentLines('a route such as "default via 192.0.2.254"').describe(
    'The arguments of "ip route add".',
  ),
  rules: argumentLines('a rule such as "from 192.0.2.10 table 100 priority 1000"').describe(
    'The arguments of "ip rule add", with a priority. Begin with "inet6" for an IPv6 rule without an address.',
  ),
});

/** The field `virtualRouting` of a DirectorConfiguration, like `virtual_routes` and `virtual_rules` of keepalived. */
export const virtualRoutingField = list(entrySchema, 0, 4096)
  .optional()
  .describe(
    'Routes and policy rules that this host has while an address is on one of its links, as on the VRRP master. ' +
      'Lost ones are restored. A director in a cluster does not start with any.',
  );

export type VirtualRoutingSpec = Immutable<z.output<typeof entrySchema>>;

export const virtualRoutingRule: ObjectRule<{
  readonly virtualRouting?: readonly VirtualRoutingSpec[] | undefined;
}> = {
  name: 'VirtualRoutingInvalid',
  guarantee: 'A prefix length leaves room for neighbours, and each policy rule has a priority.',
  violations: ({ virtualRouting = [] }) =>
    virtualRouting.flatMap(({ vip, prefixLength = 0, rules = [] }, index) => [
      ...(prefixLength < ipBits(ipFamily(vip))
        ? []
        : [
            {
              path: ['virtualRouting', index, 'prefixLength'],
              message: 'must be at most 31 for an IPv4 address',
            },
          ]),
      ...rules.flatMap((rule, position) =>
        /\b(?:pref(?:erence)?|prio(?:rity)?|order) +\d/.test(rule)
          ? []
          : {
              path: ['virtualRouting', index, 'rules', position],
              message:
                'needs a priority, by which the kernel recognises it; append one, such as "priority 1000"',
            },
      ),
    ]),
};

import type { ResourceRule } from '../schema/problem.ts';
import type { VirtualServiceSpec } from './virtual-service.ts';
import { usesConnectionCounts } from './weight-policy.ts';

const needsDrOrTunMessage = 'needs method DR or TUN, since nodes know the virtual address and no other';
const noPodCountsMessage =
  'with deliverTo Node directors count the connections of nodes and not of pods; use Static or CPULimit';

/** Rejects the settings that are incompatible with `deliverTo: Node`. */
export const deliveryRules: readonly ResourceRule<VirtualServiceSpec>[] = [
  {
    name: 'DeliveryMismatch',
    guarantee: 'deliverTo Node requires method DR or TUN.',
    violations: ({ forwarding: { deliverTo, method } }) =>
      deliverTo === 'Node' && method === 'NAT'
        ? [{ path: ['spec', 'forwarding', 'deliverTo'], message: needsDrOrTunMessage }]
        : [],
    cel: [
      {
        at: ['spec', 'forwarding'],
        rule: "!has(self.deliverTo) || self.deliverTo != 'Node' || self.method != 'NAT'",
        message: needsDrOrTunMessage,
        fieldPath: '.deliverTo',
        reason: 'FieldValueForbidden',
      },
    ],
  },
  {
    name: 'NodesHaveNoLoad',
    guarantee: 'deliverTo Node does not support load-based weights.',
    violations: ({ forwarding, weightPolicy }) =>
      forwarding.deliverTo === 'Node' && usesConnectionCounts(weightPolicy)
        ? [
            {
              path: ['spec', 'weightPolicy', 'type'],
              message: `cannot be ${weightPolicy?.type}: ${noPodCountsMessage}`,
            },
          ]
        : [],
    cel: [
      {
        at: ['spec'],
        rule:
          "!has(self.weightPolicy) || self.weightPolicy.type in ['Static', 'CPULimit'] || " +
          "!has(self.forwarding.deliverTo) || self.forwarding.deliverTo != 'Node'",
        message: noPodCountsMessage,
        messageExpression: `'cannot be %s: ${noPodCountsMessage}'.format([self.weightPolicy.type])`,
        fieldPath: '.weightPolicy.type',
        reason: 'FieldValueForbidden',
      },
    ],
  },
];

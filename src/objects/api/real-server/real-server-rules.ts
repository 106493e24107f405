import { tunnelCel, tunnelViolations } from '../virtual-service/forwarding.ts';
import { duplicateViolations, duplicateSpellingNote } from '../schema/duplicates.ts';
import { portNameRules } from '../schema/port-name-rules.ts';
import { selectorCel, selectorRuleSummary, selectorViolations } from '../schema/label-selector.ts';
import {
  healthCheckCel,
  healthCheckRuleSummary,
  healthCheckViolations,
} from '../virtual-service/health-check.ts';
import type { ResourceRule } from '../schema/problem.ts';
import { sourceCel, sourceViolations } from './real-server-source.ts';
import type { RealServerSpec } from './real-server.ts';

/**
 * Fields that describe servers. They are meaningless with `spec.refuse`, which refuses connections instead of
 * forwarding them to a server.
 */
const serverFields: readonly {
  readonly name: string;
  readonly isSet: (spec: RealServerSpec) => boolean;
  readonly cel: string;
}[] = [
  { name: 'ports', isSet: ({ ports }) => ports.length > 0, cel: 'self.ports.size() > 0' },
  { name: 'forwarding', isSet: ({ forwarding }) => forwarding !== undefined, cel: 'has(self.forwarding)' },
  {
    name: 'healthCheck',
    isSet: ({ healthCheck }) => healthCheck !== undefined,
    cel: 'has(self.healthCheck)',
  },
  {
    name: 'upperThreshold',
    isSet: ({ upperThreshold }) => upperThreshold > 0,
    cel: 'self.upperThreshold > 0',
  },
  { name: 'backup', isSet: ({ backup }) => backup === true, cel: 'has(self.backup) && self.backup' },
];
/**
 * These fields concern only directors, which forward packets. The L7 switch opens its own connections to servers, so
 * they do not apply to it.
 */
const directorFields = serverFields.filter(({ name }) =>
  ['forwarding', 'upperThreshold', 'backup'].includes(name),
);
const needsVirtualServiceMessage =
  'needs a virtualServiceRef: it is about connections that a director forwards';
const refuseAloneMessage = 'cannot be combined with refuse: there is no server';
const targetPortTwiceMessage =
  'cannot be combined with serviceRef.port: the Service says where its pods listen; remove one of them';

const needsPodsMessage =
  'needs a podSelector; a Service names the port in its targetPort, and addresses need ports';
const portsTwiceMessage = 'cannot be combined with ports; remove one of them';
const virtualPortCel = (port: string): string =>
  `(has(${port}.virtualPort) ? ${port}.virtualPort : ${port}.name)`;

/**
 * Validation rules that the RealServer schema cannot express. Paths are relative to the object. Each rule is written
 * twice: as code (`violations`), and in CEL for the API server (`cel`). `directorOnlyCheck` says in the documentation
 * what only a director can detect.
 */
export const realServerRules: readonly ResourceRule<RealServerSpec>[] = [
  {
    name: 'OneSource',
    guarantee: 'Exactly one of addresses, podSelector, serviceRef and refuse is set.',
    violations: sourceViolations,
    cel: sourceCel,
  },
  {
    name: 'RefuseAlone',
    guarantee: 'refuse cannot be combined with ports, forwarding, healthCheck, thresholds or backup.',
    violations: (spec) =>
      spec.refuse === undefined
        ? []
        : serverFields.flatMap(({ name, isSet }) =>
            isSet(spec) ? [{ path: ['spec', name], message: refuseAloneMessage }] : [],
          ),
    cel: serverFields.map(({ name, cel }) => ({
      at: ['spec'],
      rule: `!has(self.refuse) || !(${cel})`,
      message: refuseAloneMessage,
      fieldPath: `.${name}`,
      reason: 'FieldValueForbidden',
    })),
  },
  {
    name: 'NeedsVirtualService',
    guarantee: 'forwarding, thresholds and backup require a virtualServiceRef.',
    violations: (spec) =>
      spec.virtualServiceRef !== undefined
        ? []
        : directorFields.flatMap(({ name, isSet }) =>
            isSet(spec) ? [{ path: ['spec', name], message: needsVirtualServiceMessage }] : [],
          ),
    cel: directorFields.map(({ name, cel }) => ({
      at: ['spec'],
      rule: `has(self.virtualServiceRef) || !(${cel})`,
      message: needsVirtualServiceMessage,
      fieldPath: `.${name}`,
      reason: 'FieldValueForbidden',
    })),
  },
  {
    name: 'TargetPortTwice',
    guarantee: 'serviceRef.port and ports are mutually exclusive.',
    violations: ({ serviceRef, ports }) =>
      serviceRef?.port === undefined || ports.length === 0
        ? []
        : [{ path: ['spec', 'ports'], message: targetPortTwiceMessage }],
    cel: [
      {
        at: ['spec'],
        rule: '!has(self.serviceRef) || !has(self.serviceRef.port) || self.ports.size() == 0',
        message: targetPortTwiceMessage,
        fieldPath: '.ports',
        reason: 'FieldValueForbidden',
      },
    ],
  },
  {
    name: 'ContainerPortsMisplaced',
    guarantee: 'containerPorts requires podSelector, and cannot be combined with ports.',
    violations: ({ containerPorts, podSelector, ports }) => {
      if (containerPorts === undefined) return [];
      const path = ['spec', 'containerPorts'];
      if (podSelector === undefined) return [{ path, message: needsPodsMessage }];
      return ports.length === 0 ? [] : [{ path, message: portsTwiceMessage }];
    },
    cel: [
      { rule: '!has(self.containerPorts) || has(self.podSelector)', message: needsPodsMessage },
      {
        rule: '!has(self.containerPorts) || !has(self.podSelector) || self.ports.size() == 0',
        message: portsTwiceMessage,
      },
    ].map((rule) => ({ at: ['spec'], ...rule, fieldPath: '.containerPorts', reason: 'FieldValueForbidden' })),
  },
  {
    name: 'DuplicateVirtualPort',
    guarantee: 'Each virtual port has at most one container port.',
    violations: ({ containerPorts = [] }) =>
      duplicateViolations(containerPorts, ({ name, virtualPort = name }) => virtualPort, [
        'spec',
        'containerPorts',
      ]),
    cel: [
      {
        at: ['spec', 'containerPorts'],
        rule: `self.all(p, self.exists_one(q, ${virtualPortCel('p')} == ${virtualPortCel('q')}))`,
        message: 'Each virtual port has at most one container port.',
      },
    ],
  },
  {
    name: 'SelectorValues',
    guarantee: selectorRuleSummary,
    violations: ({ podSelector }) => selectorViolations(podSelector, ['spec', 'podSelector']),
    cel: selectorCel(['spec', 'podSelector']),
  },
  {
    name: 'DuplicateAddress',
    guarantee: 'Addresses are unique.',
    violations: ({ addresses = [] }) => duplicateViolations(addresses, (ip) => ip, ['spec', 'addresses']),
    cel: [],
    directorOnlyCheck: duplicateSpellingNote,
  },
  ...portNameRules(
    'is required when there are several ports: it names the virtual port that this one serves',
  ),
  {
    name: 'ThresholdOrder',
    guarantee: 'lowerThreshold is at most upperThreshold.',
    violations: ({ upperThreshold, lowerThreshold }) => {
      const path = ['spec', 'lowerThreshold'];
      if (lowerThreshold === 0) return [];
      if (upperThreshold === 0) {
        return [
          { path, message: `is ${lowerThreshold}, but there is no upperThreshold; set both or neither` },
        ];
      }
      return lowerThreshold <= upperThreshold
        ? []
        : [
            {
              path,
              message: `is ${lowerThreshold}, above upperThreshold ${upperThreshold}; it must be lower or equal`,
            },
          ];
    },
    cel: [
      {
        at: ['spec'],
        rule: 'self.lowerThreshold == 0 || self.upperThreshold > 0',
        message: 'there is no upperThreshold',
        messageExpression:
          "'is %d, but there is no upperThreshold; set both or neither'.format([self.lowerThreshold])",
        fieldPath: '.lowerThreshold',
      },
      {
        at: ['spec'],
        rule: 'self.upperThreshold == 0 || self.lowerThreshold <= self.upperThreshold',
        message: 'must be lower than upperThreshold or equal',
        messageExpression:
          "'is %d, above upperThreshold %d; it must be lower or equal'" +
          '.format([self.lowerThreshold, self.upperThreshold])',
        fieldPath: '.lowerThreshold',
      },
    ],
  },
  {
    name: 'TunnelMismatch',
    guarantee:
      'tunnel requires method TUN. Only GUE has a port and requires one. The type must support the checksum.',
    violations: ({ forwarding }) =>
      forwarding === undefined ? [] : tunnelViolations(forwarding, ['spec', 'forwarding']),
    cel: tunnelCel(['spec', 'forwarding']),
  },
  {
    name: 'HealthCheckInvalid',
    guarantee: healthCheckRuleSummary,
    violations: ({ healthCheck }) =>
      healthCheck === undefined ? [] : healthCheckViolations(healthCheck, ['spec', 'healthCheck']),
    cel: healthCheckCel(['spec', 'healthCheck']),
  },
];

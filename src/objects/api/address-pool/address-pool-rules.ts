import { ipFamily } from '#base';
import type { AddressPoolSpec } from './address-pool.ts';
import { controlPorts } from '../schema/control-ports.ts';
import { duplicateViolations, duplicateSpellingNote } from '../schema/duplicates.ts';
import { selectorCel, selectorRuleSummary, selectorViolations } from '../schema/label-selector.ts';
import type { ResourceRule } from '../schema/problem.ts';

const announcements = ['l2', 'routed', 'node', 'none'] as const;
const oneAnnouncementMessage = `has more than one of ${announcements.join(', ')}; keep one of them`;
const floatingNotAllowedMessage =
  'needs directors to hold the addresses, but announce.none or node is set; remove one of them';
const rejectNotAllowedMessage =
  'cannot be Reject, because directors filter no ports with announce.none or node';
const isHeldByDirectorsCel = '!has(self.announce) || !has(self.announce.none) && !has(self.announce.node)';
const onePerFamilyMessage = 'must be single addresses with announce.node, and at most one of each IP family';
const controlPortMessage = 'is a control port of the host or cluster; remove it';
const nodePortsPath = ['spec', 'announce', 'node', 'ports'];
const namedNamespacesMessage =
  'cannot be given to "*" or a namespaceSelector; use a pool that names the namespaces';
const ownPoolMessage = 'needs a pool without addresses; move it to a pool of its own';
const reversedRangeMessage = 'is before the first port of its range';

/**
 * Validation rules that the AddressPool schema cannot express. Paths are relative to the object. Each rule has its
 * `guarantee` for the API reference, and the same check in CEL for the API server. `directorOnlyCheck` says what CEL
 * cannot check.
 */
export const addressPoolRules: readonly ResourceRule<AddressPoolSpec>[] = [
  {
    name: 'DuplicateRange',
    guarantee: 'CIDRs and ranges are unique.',
    violations: ({ addresses, floatingAddresses = [], realServerCIDRs }) => [
      ...duplicateViolations(floatingAddresses, (ip) => ip, ['spec', 'floatingAddresses']),
      ...duplicateViolations(addresses, ({ first, last }) => `${first}-${last}`, ['spec', 'addresses']),
      ...duplicateViolations(realServerCIDRs, ({ address, prefixLength }) => `${address}/${prefixLength}`, [
        'spec',
        'realServerCIDRs',
      ]),
    ],
    cel: [],
    directorOnlyCheck: duplicateSpellingNote,
  },
  {
    name: 'DuplicateNamespace',
    guarantee: 'Namespaces are unique.',
    violations: ({ namespaces }) => duplicateViolations(namespaces, (name) => name, ['spec', 'namespaces']),
    cel: [],
  },
  {
    name: 'Announcement',
    guarantee: 'announce sets at most one of l2, routed, node and none.',
    violations: ({ announce }) =>
      announcements.filter((method) => announce?.[method] !== undefined).length > 1
        ? [{ path: ['spec', 'announce'], message: oneAnnouncementMessage }]
        : [],
    cel: [
      {
        at: ['spec', 'announce'],
        rule: `${announcements.map((method) => `(has(self.${method}) ? 1 : 0)`).join(' + ')} <= 1`,
        message: oneAnnouncementMessage,
      },
    ],
  },
  {
    name: 'NotAnnounced',
    guarantee: 'A pool with announce.none or node has no floatingAddresses, and does not reject other ports.',
    violations: ({ announce, floatingAddresses, otherPorts }) =>
      (announce?.none ?? announce?.node) === undefined
        ? []
        : [
            ...(floatingAddresses === undefined
              ? []
              : [{ path: ['spec', 'floatingAddresses'], message: floatingNotAllowedMessage }]),
            ...(otherPorts === 'Reject'
              ? [{ path: ['spec', 'otherPorts'], message: rejectNotAllowedMessage }]
              : []),
          ],
    cel: [
      {
        at: ['spec'],
        rule: `!has(self.floatingAddresses) || ${isHeldByDirectorsCel}`,
        message: floatingNotAllowedMessage,
        fieldPath: '.floatingAddresses',
      },
      {
        at: ['spec'],
        rule: `!has(self.otherPorts) || self.otherPorts == 'Host' || ${isHeldByDirectorsCel}`,
        message: rejectNotAllowedMessage,
        fieldPath: '.otherPorts',
      },
    ],
  },
  {
    name: 'NodePoolInvalid',
    guarantee: 'A pool with announce.node has at most one address of each family, and no control port.',
    violations: ({ announce, addresses }) => {
      const { ports = [] } = announce?.node ?? {};
      const families = addresses.flatMap(({ first, last }) => (first === last ? ipFamily(first) : []));
      const hasExtraAddresses = ports.length > 0 && new Set(families).size < addresses.length;
      return [
        ...(hasExtraAddresses ? [{ path: ['spec', 'addresses'], message: onePerFamilyMessage }] : []),
        ...duplicateViolations(ports, String, nodePortsPath),
        ...ports.flatMap((port, index) =>
          controlPorts.includes(port) ? { path: [...nodePortsPath, index], message: controlPortMessage } : [],
        ),
      ];
    },
    cel: [
      {
        at: ['spec'],
        rule:
          '!has(self.announce) || !has(self.announce.node) || ' +
          "self.addresses.all(a, a.matches('^([0-9.]+(/32)?|[^/-]*:[^/-]*(/128)?)$')) && (self.addresses.size() < 2 || " +
          "self.addresses.size() == 2 && self.addresses.exists_one(a, a.contains(':')))",
        message: onePerFamilyMessage,
        fieldPath: '.addresses',
      },
      {
        at: [...nodePortsPath, '[]'],
        rule: `!(self in [${controlPorts.join(', ')}])`,
        message: controlPortMessage,
      },
    ],
  },
  {
    name: 'SelectorValues',
    guarantee: selectorRuleSummary,
    violations: ({ namespaceSelector }) =>
      selectorViolations(namespaceSelector, ['spec', 'namespaceSelector']),
    cel: selectorCel(['spec', 'namespaceSelector']),
  },
  {
    name: 'ControlPortsForTenants',
    guarantee: 'A pool with allowedControlPorts lists its namespaces by name, and each port once.',
    violations: ({ allowedControlPorts: ports, namespaces, namespaceSelector }) => [
      ...(ports !== undefined && (namespaces.includes('*') || namespaceSelector !== undefined)
        ? [{ path: ['spec', 'allowedControlPorts'], message: namedNamespacesMessage }]
        : []),
      ...duplicateViolations(ports ?? [], String, ['spec', 'allowedControlPorts']),
    ],
    cel: [
      {
        at: ['spec'],
        rule: "!has(self.allowedControlPorts) || (!has(self.namespaceSelector) && !('*' in self.namespaces))",
        message: namedNamespacesMessage,
        fieldPath: '.allowedControlPorts',
        reason: 'FieldValueForbidden',
      },
    ],
  },
  {
    name: 'InterceptInvalid',
    guarantee:
      'A pool with intercept lists its namespaces by name and has no addresses. endPort is at least port.',
    violations: ({ intercept, addresses, namespaces, namespaceSelector }) => {
      if (intercept === undefined) return [];
      const path = ['spec', 'intercept'];
      return [
        ...(namespaces.includes('*') || namespaceSelector !== undefined
          ? [{ path, message: namedNamespacesMessage }]
          : []),
        ...(addresses.length > 0 ? [{ path, message: ownPoolMessage }] : []),
        ...intercept.ports.flatMap(({ port, endPort = port }, index) =>
          endPort < port ? { path: [...path, 'ports', index, 'endPort'], message: reversedRangeMessage } : [],
        ),
      ];
    },
    cel: [
      {
        at: ['spec'],
        rule: "!has(self.intercept) || (!has(self.namespaceSelector) && !('*' in self.namespaces))",
        message: namedNamespacesMessage,
        fieldPath: '.intercept',
      },
      {
        at: ['spec'],
        rule: '!has(self.intercept) || self.addresses.size() == 0',
        message: ownPoolMessage,
        fieldPath: '.intercept',
      },
      {
        at: ['spec', 'intercept', 'ports', '[]'],
        rule: '!has(self.endPort) || self.endPort >= self.port',
        message: reversedRangeMessage,
        fieldPath: '.endPort',
      },
    ],
  },
  {
    name: 'DefaultPoolEmpty',
    guarantee: 'The default pool has addresses.',
    violations: (pool) =>
      pool.default && pool.addresses.length === 0
        ? [
            {
              path: ['spec', 'default'],
              message: 'is true, but spec.addresses is empty; add addresses or remove it',
            },
          ]
        : [],
    cel: [
      {
        at: ['spec'],
        rule: '!self.default || self.addresses.size() > 0',
        message: 'is true, but spec.addresses is empty; add addresses or remove it',
        fieldPath: '.default',
      },
    ],
  },
];

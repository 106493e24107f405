import { choice, fields, integer, ipAddress, set } from '../schema/fields.ts';
import { forwardingOverrideSchema, tunnelCel, tunnelViolations } from './forwarding.ts';
import {
  healthCheckCel,
  healthCheckRuleSummary,
  healthCheckSchema,
  healthCheckViolations,
} from './health-check.ts';
import type { ResourceRule } from '../schema/problem.ts';
import { listSchedulersWithout, slowStartProblems, type SchedulerName } from './schedulers.ts';

/** The fields that define how a VirtualService checks its real servers and reacts to their health. */
export const serviceHealthFields = {
  healthCheck: healthCheckSchema
    .optional()
    .describe(
      'Health check for the real servers. A real server that fails gets no new connections. Each director runs ' +
        'its own probes. Default: no health check, so every real server counts as up.',
    ),
  onFailure: choice(['Quiesce', 'Remove'])
    .default('Quiesce')
    .describe(
      'Action when a real server fails its health check. Quiesce stops new connections and lets open ones ' +
        'continue for the drain time. Remove removes the server at once and terminates its connections, and ' +
        'likewise the sorry server when the others return.',
    ),
  quorum: fields({
    minimum: integer(1, 1_000_000)
      .optional()
      .describe(
        'Number of servers, or sum of weights, that must be up. Set either minimum or minimumPercent.',
      ),
    minimumPercent: integer(1, 100)
      .optional()
      .describe('The minimum as a percentage of all servers or of the total weight.'),
    countIn: choice(['Servers', 'Weight'])
      .default('Servers')
      .describe(
        'Unit of the quorum. Servers counts real servers. Weight sums the configured weights of the RealServers.',
      ),
    hysteresis: integer(0, 1_000_000)
      .default(0)
      .describe(
        'The quorum is lost below minimum - hysteresis and regained at minimum + hysteresis. It has the same ' +
          'unit as the minimum.',
      ),
  })
    .optional()
    .describe(
      'How many real servers must be up. Default: one. Each port of each address is counted separately, unless ' +
        'portGrouping is Together.',
    ),
  expectedUp: integer(1, 1_000_000)
    .optional()
    .describe(
      'Number of real servers that pass their check in normal operation, such as 1 for a database primary. While ' +
        'that many are up, a server that responds to its check with a refusal is a standby, and is not reported as ' +
        'failing. Default: all servers.',
    ),
  sorryServer: fields({
    addresses: set(ipAddress(), 1, 16).describe(
      'Addresses of the sorry server. Each serves the clients of its IP family, and must be in the ' +
        'realServerCIDRs of an AddressPool that allows the namespace.',
    ),
    port: integer(1, 65535)
      .optional()
      .describe(
        'Port that the sorry server listens on. Default: the virtual port, which DR and TUN always use.',
      ),
    forwarding: forwardingOverrideSchema
      .optional()
      .describe('Forwarding to the sorry server. Default: the same as for the real servers.'),
    healthCheck: healthCheckSchema
      .optional()
      .describe(
        'Health check for the sorry server. Default: that of the real servers, on the port of the sorry server.',
      ),
  })
    .optional()
    .describe(
      'Fallback server that gets new connections while the quorum is lost. The remaining real servers are then ' +
        'quiesced. A sorry server that fails its own health check is not used. For pods, use a RealServer with ' +
        '`backup`. Default: the remaining real servers continue to serve.',
    ),
  panicThresholdPercent: integer(0, 100)
    .default(0)
    .describe(
      'If the percentage of healthy real servers drops below this value, directors ignore health and send ' +
        'connections to all servers. This protects the last healthy servers from overload. 0 disables it.',
    ),
  slowStart: fields({
    durationSeconds: integer(0, 3600).describe('Time to reach the full weight. 0 turns every ramp off.'),
  })
    .optional()
    .describe(
      'Raises the weight of new and recovered real servers over a fixed time. It replaces the ramp that wlc, twos ' +
        'and load-based weights have by default, and turns off the damper of wrr, which sends less to a server with a ' +
        'backlog. Supported by the schedulers ' +
        `${listSchedulersWithout(slowStartProblems)}.`,
    ),
} as const;

interface ServiceHealthSpec {
  readonly scheduler: SchedulerName;
  readonly quorum?:
    | {
        readonly minimum?: number | undefined;
        readonly minimumPercent?: number | undefined;
        readonly hysteresis: number;
      }
    | undefined;
  readonly panicThresholdPercent: number;
  readonly healthCheck?: Parameters<typeof healthCheckViolations>[0] | undefined;
  readonly sorryServer?:
    | {
        readonly forwarding?: Parameters<typeof tunnelViolations>[0] | undefined;
        readonly healthCheck?: Parameters<typeof healthCheckViolations>[0] | undefined;
      }
    | undefined;
  readonly slowStart?: object | undefined;
}

const oneMinimumMessage = 'needs exactly one of minimum and minimumPercent';
const hysteresisMessage = 'must be below the minimum, or the quorum could never be lost';
const panicConflictMessage =
  'cannot be combined with sorryServer: directors would ignore health before they use the sorry server; ' +
  'remove one of them';

export const serviceHealthRules: readonly ResourceRule<ServiceHealthSpec>[] = [
  {
    name: 'HealthCheckInvalid',
    guarantee: healthCheckRuleSummary,
    violations: ({ healthCheck, sorryServer }) => [
      ...(healthCheck === undefined ? [] : healthCheckViolations(healthCheck, ['spec', 'healthCheck'])),
      ...(sorryServer?.healthCheck === undefined
        ? []
        : healthCheckViolations(sorryServer.healthCheck, ['spec', 'sorryServer', 'healthCheck'])),
    ],
    cel: [
      ...healthCheckCel(['spec', 'healthCheck']),
      ...healthCheckCel(['spec', 'sorryServer', 'healthCheck']),
    ],
  },
  {
    name: 'QuorumInvalid',
    guarantee:
      'A quorum sets exactly one of minimum and minimumPercent, and its hysteresis is below that value.',
    violations: ({ quorum }) => {
      if (quorum === undefined) return [];
      const { minimum, minimumPercent, hysteresis } = quorum;
      if ((minimum === undefined) === (minimumPercent === undefined))
        return [{ path: ['spec', 'quorum'], message: oneMinimumMessage }];
      return hysteresis < (minimum ?? minimumPercent ?? 0)
        ? []
        : [{ path: ['spec', 'quorum', 'hysteresis'], message: hysteresisMessage }];
    },
    cel: [
      {
        at: ['spec', 'quorum'],
        rule: 'has(self.minimum) != has(self.minimumPercent)',
        message: oneMinimumMessage,
      },
      {
        at: ['spec', 'quorum'],
        rule:
          'has(self.minimum) == has(self.minimumPercent) || ' +
          'self.hysteresis < (has(self.minimum) ? self.minimum : self.minimumPercent)',
        message: hysteresisMessage,
        fieldPath: '.hysteresis',
      },
    ],
  },
  {
    name: 'SorryServerTunnelMismatch',
    guarantee: 'The tunnel settings of a sorry server match its forwarding method.',
    violations: ({ sorryServer }) =>
      sorryServer?.forwarding === undefined
        ? []
        : tunnelViolations(sorryServer.forwarding, ['spec', 'sorryServer', 'forwarding']),
    cel: tunnelCel(['spec', 'sorryServer', 'forwarding']),
  },
  {
    name: 'PanicBesideSorryServer',
    guarantee: 'sorryServer and panicThresholdPercent are mutually exclusive.',
    violations: ({ sorryServer, panicThresholdPercent }) =>
      sorryServer === undefined || panicThresholdPercent === 0
        ? []
        : [{ path: ['spec', 'panicThresholdPercent'], message: panicConflictMessage }],
    cel: [
      {
        at: ['spec'],
        rule: '!has(self.sorryServer) || self.panicThresholdPercent == 0',
        message: panicConflictMessage,
        fieldPath: '.panicThresholdPercent',
        reason: 'FieldValueForbidden',
      },
    ],
  },
  {
    name: 'SlowStartMismatch',
    guarantee: `slowStart requires one of the schedulers ${listSchedulersWithout(slowStartProblems)}.`,
    violations: ({ scheduler, slowStart }) => {
      const problem = slowStart === undefined ? undefined : slowStartProblems[scheduler];
      return problem === undefined
        ? []
        : [{ path: ['spec', 'slowStart'], message: slowStartMessage(scheduler, problem) }];
    },
    cel: Object.entries(slowStartProblems).map(([scheduler, problem]) => ({
      at: ['spec'],
      rule: `!has(self.slowStart) || self.scheduler != '${scheduler}'`,
      message: slowStartMessage(scheduler, problem),
      fieldPath: '.slowStart',
      reason: 'FieldValueForbidden' as const,
    })),
  },
];

function slowStartMessage(scheduler: string, problem: string): string {
  return `does not work with ${scheduler}, which ${problem}; use wrr or wlc, or remove it`;
}

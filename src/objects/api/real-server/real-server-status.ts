import { formatCount, lookUpReason, type Problem } from '#base';
import { choice, integer, ipAddress, lenientFields, list, objectName, freeText } from '../schema/fields.ts';
import { weightRange } from '../schema/column-texts.ts';
import { warningsDescription } from '../schema/warnings.ts';
import type { RealServerResource } from './real-server.ts';
import { maxAdvisedWeight } from './real-server-slice.ts';
import {
  commonStatus,
  progressConditionTypes,
  count,
  readStatus,
  type StatusOf,
} from '../schema/status-fields.ts';

/** The condition types, and what each means when it is True. */
const conditionTypes = {
  Ready: 'its endpoints are in use, or it is drained, or it has no pods while other RealServers serve',
  Accepted: 'the spec is accepted',
  ResolvedEndpoints: 'all its endpoints are resolved and usable',
  Healthy: 'all endpoints pass their health checks on every director. Present only with a health check',
  Misconfigured: 'the spec is in effect, but probably does not do what was meant. Present only while true',
  Warnings: warningsDescription,
  ...progressConditionTypes,
} as const;
export type RealServerConditionType = keyof typeof conditionTypes;

export const realServerStatusSchema = lenientFields({
  ...commonStatus(conditionTypes),
  counts: lenientFields({
    endpoints: count().describe('All endpoints.'),
    serving: count().describe('Number of endpoints that get new connections.'),
    draining: count().describe('Number of endpoints that keep open connections but get no new ones.'),
    failing: count().optional().describe('Highest number of failing endpoints that any director reports.'),
  })
    .optional()
    .describe('Endpoint counts.'),
  directorsHealthy: freeText('a share', 32)
    .optional()
    .describe(
      'Directors on which all endpoints pass their health checks, out of all, such as "2/3". Present only while ' +
        'endpoints fail.',
    ),
  endpointsReady: freeText('a share', 32)
    .optional()
    .describe('Endpoints that get new connections, out of all, such as "2/3".'),
  check: freeText('a type of health check', 32)
    .optional()
    .describe('Type of its own or inherited health check, or "none".'),
  weightRange: weightRange(),
  failingList: freeText('names', 1024)
    .optional()
    .describe(
      'Summary that lists the first three pods or addresses that fail their health check on any director.',
    ),
  endpoints: list(
    lenientFields({
      address: ipAddress().describe('Address of the endpoint.'),
      phase: choice(['Serving', 'Draining', 'Excluded']).describe(
        'A Serving endpoint gets new connections. A Draining endpoint only keeps its open connections. An ' +
          'Excluded endpoint is rejected, or fails its health check on every port and director; see `reason`.',
      ),
      reason: freeText('a word in CamelCase', 128)
        .optional()
        .describe('Machine-readable reason why the endpoint gets no new connections.'),
      checkFailure: freeText('a sentence', 4096)
        .optional()
        .describe(
          'The directors on which its health check fails and, for a pod of the same namespace, the result.',
        ),
      nodeName: objectName('the name of a node').optional().describe('Node that the pod runs on.'),
      podName: objectName('the name of a pod').optional().describe('Name of the pod with this address.'),
      configuredWeight: integer(0, 1000)
        .optional()
        .describe(
          'Weight in the RealServer spec. It is present only with load-based weights, as are advisedWeight, ' +
            'effectiveWeight and weightReason.',
        ),
      advisedWeight: integer(0, maxAdvisedWeight)
        .optional()
        .describe('Weight computed from the load, scaled to a mean of 100.'),
      effectiveWeight: integer(0, maxAdvisedWeight)
        .optional()
        .describe('Weight programmed in IPVS. With wrr, it is a tenth of the advised weight.'),
      weightReason: freeText('a word in CamelCase', 64)
        .optional()
        .describe('Machine-readable reason for the advised weight.'),
    }),
    0,
    50,
  )
    .optional()
    .describe(
      'The first 50 endpoints, starting with those that get no new connections. `counts` covers all endpoints.',
    ),
});

export type RealServerStatus = StatusOf<typeof realServerStatusSchema>;
export type RealServerStatusEndpoint = RealServerStatus['endpoints'][number];

/** Reads the status and omits malformed or missing fields. Never throws. */
export function readRealServerStatus({ status }: Pick<RealServerResource, 'status'>): RealServerStatus {
  return readStatus(realServerStatusSchema, status);
}

/** Adds the summary that `kubectl get` shows, which is derived from the counts. */
export function withRealServerSummaries(status: RealServerStatus): RealServerStatus {
  const { counts } = status;
  return counts === undefined
    ? status
    : {
        ...status,
        endpointsReady: `${Math.max(0, counts.serving - (counts.failing ?? 0))}/${counts.endpoints}`,
      };
}

/**
 * Adds details from `status.endpoints` to a failed condition of a RealServer: the remedy for a rejected endpoint, or
 * the names and reasons of the endpoints that get no connections.
 */
export function explainEndpoints(
  { reason, message }: Problem,
  endpoints: RealServerStatus['endpoints'],
): Problem & { readonly remedy?: string | undefined } {
  if (reason === 'EndpointsRefused')
    return { reason, message, remedy: lookUpReason(endpoints[0]?.reason ?? reason).remedy };
  if (reason !== 'NoEndpointServes') return { reason, message };
  const names = endpoints
    .slice(0, 3)
    .map((endpoint) => `${endpoint.podName ?? endpoint.address} (${endpoint.reason})`);
  const more = endpoints.length > 3 ? ` and ${formatCount(endpoints.length - 3, 'other')}` : '';
  return {
    reason: endpoints.some((endpoint) => endpoint.reason?.endsWith('NotReady')) ? 'NoReadyPods' : reason,
    message: `No endpoint gets new connections: ${names.join(', ')}${more}.`,
  };
}

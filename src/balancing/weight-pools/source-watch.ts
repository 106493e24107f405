import { joinFirstEntries, metricsOf, type WeightPolicySpec } from '#api';
import type { Problem, Reason } from '#base';
import type { MissingInputs, UnreportedServer } from '#weight';

/**
 * The present state of everything that the weights of one VirtualService are computed from. The inherited flags, such
 * as `connections`, are true if that input is missing.
 */
export interface SourceState extends MissingInputs {
  /** The number of servers that get a weight. */
  readonly servers: number;
  /** Why the last request for metrics gave none, without a full stop. */
  readonly metricsFailure: string | undefined;
  /** Why a director does not report its connections, and what to do. */
  readonly countersFailure: string | undefined;
}

/** How long an input may be missing before it is reported. A source that only restarts is back within this time. */
const missingToleranceMs = 60_000;
/** The first sample of a server may take two scrapes and one query, each a minute apart. */
export const firstSampleMs = 180_000;

/**
 * Turns the state of the load sources of one VirtualService into a warning, once an input has been missing for too
 * long.
 */
export class LoadSourceMonitor {
  readonly #policy: WeightPolicySpec | undefined;
  #missingSinceMs: ReadonlyMap<string, number> = new Map();
  #fault: Problem | undefined;

  constructor(policy: WeightPolicySpec | undefined) {
    this.#policy = policy;
  }

  /** The problem to report, if any. Its message names every missing input with a remedy. */
  get fault(): Problem | undefined {
    return this.#fault;
  }

  /** Whether no input is missing, not even briefly. */
  get isComplete(): boolean {
    return this.#missingSinceMs.size === 0;
  }

  update(state: SourceState, nowMs: number): void {
    const missingSinceMs = new Map<string, number>();
    const faults =
      state.servers === 0
        ? []
        : listFaults(state, this.#policy, (input, limitMs = missingToleranceMs) => {
            const sinceMs = this.#missingSinceMs.get(input) ?? nowMs;
            missingSinceMs.set(input, sinceMs);
            return nowMs - sinceMs >= limitMs;
          });
    this.#missingSinceMs = missingSinceMs;
    this.#fault = faults[0] && {
      reason: faults[0].reason,
      message: faults.map(({ message }) => message).join(' '),
    };
  }
}

/** @param isMissingTooLong records that an input is missing, and returns whether it has been missing for too long */
function listFaults(
  state: SourceState,
  policy: WeightPolicySpec | undefined,
  isMissingTooLong: (input: string, limitMs?: number) => boolean,
): readonly Problem[] {
  const { servers, metricsFailure, countersFailure, samples = [] } = state;
  const faults: Problem[] = [];
  const add = (reason: Reason, message: string) => faults.push({ reason, message });
  if ((state.connections === true || countersFailure !== undefined) && isMissingTooLong('connections'))
    add(
      'NoConnectionReadings',
      `The weights lack connection counts. ${countersFailure ?? notCountedMessage}`,
    );
  const isFailing = metricsFailure !== undefined && isMissingTooLong('metrics');
  // While the whole source fails, the timers of single servers are dropped. So when the source responds again, each
  // server gets the full time to deliver a sample.
  const unreported = (isFailing ? [] : samples).filter(({ title, isNew, rejection }) =>
    isMissingTooLong(
      `sample of ${title}`,
      isNew && rejection === undefined ? firstSampleMs : missingToleranceMs,
    ),
  );
  if (isFailing)
    add('FewFreshMetrics', `The weights lack metrics: ${metricsFailure}. ${remedyOfSource(policy)}`);
  else if (unreported.length > 0)
    add(
      unreported.length > servers / 2 ? 'FewFreshMetrics' : 'StaleMetrics',
      `${describeUnreported(unreported)} ${remedyOfSource(policy)}`,
    );
  if (state.responseTimes === true && isMissingTooLong('response times'))
    add(
      'NoResponseTimes',
      'The weights lack response times. Add a health check that the application responds to, such as http.',
    );
  if (state.cpuLimits === true && isMissingTooLong('limits', 0))
    add(
      'NoCPULimit',
      'The weights lack CPU limits. Give every pod a CPU limit or request, or use the policy InFlight.',
    );
  return faults;
}

const notCountedMessage =
  'No director has these servers in its kernel; check that they are programmed and healthy.';

function describeUnreported(servers: readonly UnreportedServer[]): string {
  const names = joinFirstEntries(servers.map(({ title }) => title).toSorted(), 3);
  const rejection = servers.find((server) => server.rejection !== undefined)?.rejection;
  return `The weights lack fresh metrics of ${names}.${rejection === undefined ? '' : ` A sample was left out: ${rejection}.`}`;
}

function remedyOfSource(policy: WeightPolicySpec | undefined): string {
  const { source, endpoint } = metricsOf(policy) ?? {};
  if (source === 'Endpoint')
    return `Check that each server reports on port ${endpoint?.port}; the log of a director has the errors.`;
  return source === 'Prometheus'
    ? 'Check the URL and the credentials of Prometheus, and that the query returns one current series for each server.'
    : 'Check that "kubectl top pods" lists every server, or use the policy InFlight, which needs no metrics.';
}

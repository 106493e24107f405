import type { LvsError } from '#base';
import { errno } from '#netlink/pure';
import type { ApplyStep } from './bulk-load.ts';
import type { IpvsFamily } from './family.ts';
import { explainRejection } from './refusal.ts';
import { formatRealServerKey, formatVirtualServiceKey, type IpvsOperation } from './types.ts';
import { classifyRejection } from './upsert.ts';

/** 'done' if the table now matches the operation. */
export type OperationOutcome = 'done' | LvsError;

/** Only another program can add and delete an entry between attempts, so a few are enough unless it keeps doing so. */
const attemptsMax = 4;

/**
 * Retries the operations of one batch that were rejected or got no reply, one by one and in order.
 *
 * By then the kernel has executed the rest of the batch. That matters if two operations of a service depend on each
 * other: two changes of one entry, or a deletion. All operations of that service after the retried one are then
 * executed again, so that the last one wins and the table ends up as requested. An operation on a real server may still
 * be reported as rejected if a later operation deleted its service.
 *
 * @param errors one per step; undefined is success
 * @param outcomes by the caller's index, written here
 */
export function retryRejected(
  family: IpvsFamily,
  steps: readonly ApplyStep[],
  errors: readonly (LvsError | undefined)[],
  outcomes: OperationOutcome[],
): void {
  const contested = contestedServices(steps);
  const late = new Set<string>();
  /** Services that a retry created. Their real servers were rejected only because the service did not exist yet. */
  const createdLate = new Set<string>();
  steps.forEach(({ operation, index, isPreparation }, i) => {
    const step = errors[i];
    const service = formatVirtualServiceKey(operation.service);
    // A preparation is not retried, because the step that completes it fails for the same reason.
    if (isPreparation || (step === undefined && !late.has(service))) return;
    const rejection = late.has(service) ? 'not tried' : step;
    const { outcome, isExecuted } = retryOperation(family, operation, rejection, createdLate);
    outcomes[index] = outcome;
    if (isExecuted && contested.has(service)) late.add(service);
  });
}

function retryOperation(
  family: IpvsFamily,
  operation: IpvsOperation,
  first: LvsError | 'not tried' | undefined,
  createdLate: Set<string>,
): { outcome: OperationOutcome; isExecuted: boolean } {
  const service = formatVirtualServiceKey(operation.service);
  let next = operation;
  let rejection = first;
  let isExecuted = false;
  for (let attempt = 1; attempt <= attemptsMax && rejection !== undefined; attempt++) {
    if (rejection === 'not tried' || isReplyLost(rejection)) {
      // Operations are idempotent, so it is safe to resend one that may have been executed.
    } else if (rejection.errno === errno.ESRCH && createdLate.has(service) && attempt === 1) {
      // Its service exists by now.
    } else {
      const step = classifyRejection(next, rejection);
      if (step.type === 'done') return { outcome: 'done', isExecuted };
      if (step.type === 'refused') break;
      next = step.operation;
    }
    [rejection] = family.batch([next], 1);
    isExecuted = true;
  }
  if (rejection === undefined || rejection === 'not tried') {
    if (next.type === 'addVirtualService') createdLate.add(service);
    return { outcome: 'done', isExecuted };
  }
  return { outcome: explainRejection(rejection, operation), isExecuted };
}

/** Returns the services for which the order of operations in this batch affects the outcome. */
function contestedServices(steps: readonly ApplyStep[]): ReadonlySet<string> {
  const seen = new Set<string>();
  const contested = new Set<string>();
  for (const { operation, isPreparation } of steps) {
    if (isPreparation) continue;
    const service = formatVirtualServiceKey(operation.service);
    const entry =
      'realServer' in operation ? `${formatRealServerKey(operation.realServer)} ${service}` : service;
    if (seen.has(entry) || operation.type === 'deleteVirtualService') contested.add(service);
    seen.add(entry);
  }
  return contested;
}

function isReplyLost(error: LvsError): boolean {
  return error.code === 'LVS_NETLINK_OVERRUN' || error.code === 'LVS_NETLINK_NO_ANSWER';
}

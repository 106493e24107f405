import type { LvsError } from '#base';
import { errno } from '#netlink/pure';
import type { ApplyStep } from './bulk-load.ts';
import type { IpvsNetlinkFamily } from './family.ts';
import { explainIpvsError } from './explain-rejection.ts';
import { formatRealServerKey, formatVirtualServiceKey, type IpvsOperation } from './types.ts';
import { classifyRejection } from './upsert.ts';

/** 'done' if the table now matches the operation. */
export type OperationOutcome = 'done' | LvsError;

/**
 * A retry fails only if another program adds or deletes the entry in between. A few attempts are therefore enough,
 * unless that program keeps doing so.
 */
const maxAttempts = 4;

/**
 * Retries the operations of one batch that were rejected or got no reply, one by one and in order.
 *
 * By then the kernel has executed the rest of the batch. That matters if two operations of a service depend on each
 * other: two changes of one entry, or a deletion. All operations of that service after the retried one are then
 * executed again, so that the last one wins and the table ends up as requested. An operation on a real server may still
 * be reported as rejected if a later operation deleted its service.
 *
 * @param family the connection to the generic netlink family of IPVS
 * @param errors one per step; undefined is success
 * @param outcomes the outcome of each retried step is written into this array, at the step's `index`
 */
export function retryRejected(
  family: IpvsNetlinkFamily,
  steps: readonly ApplyStep[],
  errors: readonly (LvsError | undefined)[],
  outcomes: OperationOutcome[],
): void {
  const orderDependent = findOrderDependentServices(steps);
  const servicesToReplay = new Set<string>();
  /** Services that a retry created. Their real servers were rejected only because the service did not exist yet. */
  const createdLate = new Set<string>();
  steps.forEach(({ operation, index, isPreparation }, i) => {
    const error = errors[i];
    const service = formatVirtualServiceKey(operation.service);
    // A preparation, which creates a service without its scheduler (`bulk-load.ts`), is not retried. The step that
    // completes it fails for the same reason.
    if (isPreparation || (error === undefined && !servicesToReplay.has(service))) return;
    const rejection = servicesToReplay.has(service) ? 'not tried' : error;
    const { outcome, isExecuted } = retryOperation(family, operation, rejection, createdLate);
    outcomes[index] = outcome;
    if (isExecuted && orderDependent.has(service)) servicesToReplay.add(service);
  });
}

function retryOperation(
  family: IpvsNetlinkFamily,
  operation: IpvsOperation,
  firstRejection: LvsError | 'not tried' | undefined,
  createdLate: Set<string>,
): { outcome: OperationOutcome; isExecuted: boolean } {
  const service = formatVirtualServiceKey(operation.service);
  let next = operation;
  let rejection = firstRejection;
  let isExecuted = false;
  for (let attempt = 1; attempt <= maxAttempts && rejection !== undefined; attempt++) {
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
  return { outcome: explainIpvsError(rejection, operation), isExecuted };
}

/** Returns the services for which the order of operations in this batch affects the outcome. */
function findOrderDependentServices(steps: readonly ApplyStep[]): ReadonlySet<string> {
  const seen = new Set<string>();
  const orderDependent = new Set<string>();
  for (const { operation, isPreparation } of steps) {
    if (isPreparation) continue;
    const service = formatVirtualServiceKey(operation.service);
    const entry =
      'realServer' in operation ? `${formatRealServerKey(operation.realServer)} ${service}` : service;
    if (seen.has(entry) || operation.type === 'deleteVirtualService') orderDependent.add(service);
    seen.add(entry);
  }
  return orderDependent;
}

function isReplyLost(error: LvsError): boolean {
  return error.code === 'LVS_NETLINK_OVERRUN' || error.code === 'LVS_NETLINK_NO_ANSWER';
}

import type { Logger } from '#base';
import type { PartialDecision } from './cluster-decisions.ts';

/**
 * Logs at debug level what one run of `decide` has decided for each VirtualService.
 * @param changed the kinds whose objects have changed since the last run
 */
export function logDecisions(
  logger: Logger,
  changed: readonly string[],
  { services, next }: PartialDecision,
): void {
  if (logger.isDebugging?.() !== true) return;
  logger.debug('reconcile round', { causes: changed.length > 0 ? changed : ['deadline or resync'] });
  for (const key of services) {
    // These are the results behind its conditions: whether it is accepted, its addresses, its endpoint counts, and
    // whether the directors have programmed it.
    const { acceptance, assignment, endpoints, programming } = next.virtualServices.get(key) ?? {};
    logger.debug('decision for a service', {
      object: `VirtualService ${key}`,
      acceptance: acceptance?.kind ?? 'absent',
      assignment,
      endpoints,
      programming,
    });
  }
}

import { formatObjectRef } from '#api';
import { extendHistory, noHistory, planWithoutHost, readLedgerOnly } from '#director';
import { inspectFirewalls, warnOfFirewall, type inspectIptables } from '#host-network';
import { observeNetwork } from './check-network.ts';
import { warning, type Outcome } from './finding.ts';
import type { Subject } from './subject.ts';

const mostWarnings = 20;

/**
 * Predicts the director's warnings about the iptables firewall, also while an earlier release runs. On a node of a
 * cluster, the ports in the kernel stand in for the manifests.
 */
export function checkFirewall(
  { configuration, resources, stateDirectory }: Subject,
  { inputFirewalls: firewalls, otherFirewalls: other, claims }: ReturnType<typeof inspectIptables>,
): readonly Outcome[] {
  if (![firewalls, other?.firewalls ?? {}].flatMap(Object.values).some(Boolean)) return [];
  const planned =
    resources && planWithoutHost(resources, configuration, readLedgerOnly(stateDirectory).ledger.allocations);
  const drafts = [...(planned?.acceptedServices.plans.values() ?? [])];
  const interfaces = extendHistory(noHistory, observeNetwork(), configuration);
  const survey = inspectFirewalls(firewalls, {
    ...interfaces,
    other,
    isOpening: configuration.firewall === 'Manage',
  });
  if (drafts.length + claims.length === 0) {
    const restricting = Object.values(survey.findings)
      .flat()
      .filter(({ reason }) => reason === 'FirewallRestricts');
    return [...new Set(restricting.map(({ choice }) => choice))].map((choice) =>
      warning(
        `The firewall can limit services to the clients that "${choice}" spares.`,
        "Add an ACCEPT for each service's port before the firewall's catch-all rule, or give the service sourceRanges.",
      ),
    );
  }
  const found =
    drafts.length === 0
      ? claims.flatMap((claim) => warnOfFirewall(survey, [claim], claim.sourceRanges.length > 0))
      : drafts.flatMap(({ owner, services, resource }) =>
          warnOfFirewall(
            survey,
            services.flatMap((one) => one.claims),
            resource.spec.sourceRanges.length > 0,
          ).map((one) => ({
            ...one,
            message: `${formatObjectRef(owner)}: ${one.message}`,
          })),
        );
  const listed = found.slice(0, mostWarnings).map(({ message, remedy }) => warning(message, remedy));
  if (found.length === listed.length) return listed;
  return [
    ...listed,
    warning(
      `These are the first ${mostWarnings} of ${found.length} warnings about the firewall.`,
      'Correct them, and run this command again.',
    ),
  ];
}

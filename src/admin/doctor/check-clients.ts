import { formatCount, lookUpReason, objectKey } from '#base';
import { conntrackFullReason, isEvidenceReason, notObservedReason, type DirectorStatus } from '#director';
import { error, ok, skipped, warning, type CheckOutcome } from './finding.ts';
import { readRunningStatus } from './running-status.ts';
import { hasNetAdmin, type CheckContext } from './check-context.ts';

/** Repeats what the status of the running director says: whether clients are served, and its warnings about objects. */
export function checkClients(context: CheckContext): readonly CheckOutcome[] {
  const { value: status, problem } = readRunningStatus(context.stateDirectory);
  if (problem !== undefined) return [skipped(`Whether clients are served is unknown: ${problem}`)];
  if (status === undefined)
    return [ok('No director runs yet. After its start, this check says whether clients are served.')];
  // With CAP_NET_ADMIN, `checkIptables` has already reported the problems of the firewall.
  const problems = status.problems.filter(
    ({ reason }) =>
      !(hasNetAdmin(context) && (reason.startsWith('Firewall') || reason === 'TableUnreadable')),
  );
  return describeClients({ ...status, problems });
}

function describeClients({ virtualServices, problems, conditions }: DirectorStatus): readonly CheckOutcome[] {
  const faults = [
    ...conditions
      // `notObservedReason` is the reason that a director gives if it cannot sample the clients' traffic.
      .filter(({ reason }) => reason === conntrackFullReason || reason === notObservedReason)
      .map(({ reason, message }) =>
        (reason === notObservedReason ? warning : error)(message, lookUpReason(reason).remedy ?? ''),
      ),
    ...problems
      .filter(
        ({ severity, reason, object }) => isEvidenceReason(reason) || (severity === 'warning' && object),
      )
      .map(({ severity, object, reason, message }) =>
        (severity === 'error' ? error : warning)(
          `${object}: ${message}`,
          lookUpReason(reason).remedy ?? 'Do what the message says.',
        ),
      ),
  ];
  // `provenBy` says what has shown that a service works: client traffic, or a probe through its VIP.
  const servingByProof = Map.groupBy(
    virtualServices.filter(({ reason }) => reason === 'Serving'),
    ({ provenBy = 'None' }) => provenBy,
  );
  const listServicesProvenBy = (proof: 'Traffic' | 'Probe' | 'None', start: string): readonly string[] => {
    const names = (servingByProof.get(proof) ?? []).map(({ object }) => objectKey(object));
    const more = names.length > 5 ? ` and ${formatCount(names.length - 5, 'other')}` : '';
    return names.length === 0 ? [] : [`${start}: ${names.slice(0, 5).join(', ')}${more}.`];
  };
  const proofs = [
    ...listServicesProvenBy('Traffic', 'Proven by clients'),
    ...listServicesProvenBy('Probe', 'Proven by a probe through the VIP'),
    ...listServicesProvenBy('None', 'Not yet proven'),
  ];
  if (proofs.length > 0) return [...faults, ok(proofs.join(' '))];
  return faults.length > 0 ? faults : [ok('No client is seen to fail.')];
}

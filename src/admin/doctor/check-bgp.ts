import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { formatCount } from '#base';
import { readBirdVersion, selectPeers, standaloneLabels } from '#bgp';
import type { DirectorStatus } from '#director';
import { findDaemonProgram } from '#runtime';
import { isEnabledUnit } from './check-programs.ts';
import { error, ok, warning, type CheckOutcome } from './finding.ts';
import { readRunningStatus } from './running-status.ts';
import type { CheckContext } from './check-context.ts';

/** Checks what the BGPPeers of this host need, and repeats what a running director says of their sessions. */
export function checkBgp({
  configuration,
  resources,
  stateDirectory,
  isRoot,
}: CheckContext): readonly CheckOutcome[] {
  const peers = selectPeers({ peers: resources?.bgpPeers ?? [], labels: standaloneLabels(hostname()) });
  if (peers.length === 0) return [ok('No BGPPeer selects this host, so it needs no BIRD.')];
  // Only root checks the password files, because other users may be unable to see them.
  const passwords = (isRoot ? peers : []).flatMap(({ metadata, spec: { passwordSecretRef: secret } }) => {
    const file = secret && join(configuration.certificateFolder, secret.namespace, secret.name, secret.key);
    return file === undefined || existsSync(file)
      ? []
      : error(`The password of BGPPeer ${metadata.name} is missing.`, `Write it into the file ${file}.`);
  });
  return [
    ...(configuration.bird === 'Start' ? checkBird(peers.length) : [ok('Another program starts BIRD.')]),
    ...passwords,
    ...describeSessions(readRunningStatus(stateDirectory).value?.conditions ?? []),
  ];
}

function checkBird(peerCount: number): readonly CheckOutcome[] {
  const program = findDaemonProgram('bird');
  if (program === undefined) {
    const message = `BIRD is not installed, and this host has ${formatCount(peerCount, 'BGPPeer')}.`;
    return [error(message, 'Install the package bird2, and run "systemctl disable --now bird".')];
  }
  const birdUnitWarning = warning(
    'bird.service starts at boot, but the director starts a BIRD of its own.',
    'Run "systemctl disable --now bird", unless that BIRD has other work to do.',
  );
  return [checkBirdVersion(readBirdVersion(program)), ...(isEnabledUnit('bird') ? [birdUnitWarning] : [])];
}

export function checkBirdVersion(version: string | undefined): CheckOutcome {
  const [major, minor = 0, patch = 0] = version?.split('.').map(Number) ?? [];
  if (major === 3 || (major === 2 && (minor > 0 || patch >= 10))) return ok(`BIRD ${version}.`);
  const message =
    version === undefined ? '"bird --version" prints no version.' : `This host has BIRD ${version}.`;
  return (major === undefined || major > 2 ? warning : error)(message, 'Install BIRD 2 (from 2.0.10) or 3.');
}

function describeSessions(conditions: DirectorStatus['conditions']): readonly CheckOutcome[] {
  const remedy =
    "Check the router's settings for this neighbour, the password, and the firewalls between them.";
  return conditions
    .filter(({ type }) => type === 'BGPEstablished')
    .map(({ status, reason, message }) =>
      status === 'True'
        ? ok(message)
        : error(message, reason === 'SessionDown' ? remedy : 'Do what the message says.'),
    );
}

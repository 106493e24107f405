import { release, type } from 'node:os';
import { checkBgp } from './check-bgp.ts';
import { checkCapacity } from './check-capacity.ts';
import { checkElection } from './check-election.ts';
import { checkClients } from './check-clients.ts';
import { checkConfiguration, checkManifests, checkStateDirectory } from './check-files.ts';
import { checkIptables } from './check-iptables.ts';
import {
  checkCapabilities,
  checkIpvs,
  checkRelease,
  checkSchedulers,
  checkSysctls,
  findMissingCapabilities,
} from './check-kernel.ts';
import { checkFailover, checkNetworkManagers, checkUplinks, observeNetwork } from './check-network.ts';
import { checkHaproxy, checkKeepalived, checkRivals } from './check-programs.ts';
import { checkScripts } from './check-scripts.ts';
import { error, runCheck, type CheckResult, type Outcome } from './finding.ts';
import type { Subject } from './subject.ts';

export interface ExamineOptions {
  readonly configurationFile: string | undefined;
  readonly manifestFolder: string | undefined;
  readonly stateDirectory: string;
}

/** Runs every check. Each gives at least one finding. */
export function examineHost(options: ExamineOptions): readonly CheckResult[] {
  if (type() !== 'Linux')
    return [
      { check: 'kernel', ...error(`This is ${type()}.`, 'Run the director and the L7 switch on Linux.') },
    ];
  const { configuration, outcome: ofConfiguration } = checkConfiguration(options.configurationFile);
  const { resources, outcome: ofManifests } = checkManifests(options.manifestFolder, configuration);
  const subject: Subject = {
    configuration,
    resources,
    stateDirectory: options.stateDirectory,
    isRoot: process.geteuid?.() === 0,
    missingCapabilities: findMissingCapabilities(configuration.failover !== undefined),
  };
  const checks: Readonly<Record<string, () => Outcome | readonly Outcome[]>> = {
    configuration: () => ofConfiguration,
    manifests: () => ofManifests,
    state: () => checkStateDirectory(subject),
    kernel: () => checkRelease(release()),
    capabilities: () => checkCapabilities(subject),
    ipvs: () => checkIpvs(subject),
    schedulers: () => checkSchedulers(subject),
    sysctls: () => checkSysctls(subject),
    capacity: () => checkCapacity(subject),
    iptables: () => checkIptables(subject),
    uplinks: () => checkUplinks(subject, observeNetwork()),
    network: () => checkNetworkManagers(subject, observeNetwork()),
    failover: () => [...checkFailover(subject, observeNetwork()), ...checkElection(subject)],
    keepalived: () => checkKeepalived(subject),
    bgp: () => checkBgp(subject),
    haproxy: () => checkHaproxy(subject),
    scripts: () => checkScripts(subject),
    clients: () => checkClients(subject),
    conflicts: () => checkRivals(observeNetwork().links.map(({ name }) => name)),
  };
  return Object.entries(checks).flatMap(([check, run]) =>
    runCheck(run).map((outcome) => ({ check, ...outcome })),
  );
}

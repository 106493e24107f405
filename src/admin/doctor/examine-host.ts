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
import { checkHaproxy, checkKeepalived, checkCompetingPrograms } from './check-programs.ts';
import { checkScripts } from './check-scripts.ts';
import { error, runCheck, type CheckResult, type CheckOutcome } from './finding.ts';
import type { CheckContext } from './check-context.ts';

export interface ExamineOptions {
  readonly configurationFile: string | undefined;
  readonly manifestFolder: string | undefined;
  readonly stateDirectory: string;
}

/** Runs every check of `doctor`. Each gives at least one result. */
export function runHostChecks(options: ExamineOptions): readonly CheckResult[] {
  if (type() !== 'Linux')
    return [
      { check: 'kernel', ...error(`This is ${type()}.`, 'Run the director and the L7 switch on Linux.') },
    ];
  const { configuration, outcome: configurationOutcome } = checkConfiguration(options.configurationFile);
  const { resources, outcome: manifestsOutcome } = checkManifests(options.manifestFolder, configuration);
  const context: CheckContext = {
    configuration,
    resources,
    stateDirectory: options.stateDirectory,
    isRoot: process.geteuid?.() === 0,
    missingCapabilities: findMissingCapabilities(configuration.failover !== undefined),
  };
  const checks: Readonly<Record<string, () => CheckOutcome | readonly CheckOutcome[]>> = {
    configuration: () => configurationOutcome,
    manifests: () => manifestsOutcome,
    state: () => checkStateDirectory(context),
    kernel: () => checkRelease(release()),
    capabilities: () => checkCapabilities(context),
    ipvs: () => checkIpvs(context),
    schedulers: () => checkSchedulers(context),
    sysctls: () => checkSysctls(context),
    capacity: () => checkCapacity(context),
    iptables: () => checkIptables(context),
    uplinks: () => checkUplinks(context, observeNetwork()),
    network: () => checkNetworkManagers(context, observeNetwork()),
    failover: () => [...checkFailover(context, observeNetwork()), ...checkElection(context)],
    keepalived: () => checkKeepalived(context),
    bgp: () => checkBgp(context),
    haproxy: () => checkHaproxy(context),
    scripts: () => checkScripts(context),
    clients: () => checkClients(context),
    conflicts: () => checkCompetingPrograms(observeNetwork().links.map(({ name }) => name)),
  };
  return Object.entries(checks).flatMap(([check, run]) =>
    runCheck(run).map((outcome) => ({ check, ...outcome })),
  );
}

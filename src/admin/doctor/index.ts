/**
 * doctor: checks whether a host can run a director and an L7 switch.
 *
 * It makes the checks that those processes would make at their start, with their own code, and gives a remedy for each
 * fault. It changes nothing, and loads no kernel module. A check that needs privileges is skipped without them, and one
 * that fails does not stop the others. The commands `import` and `init` test the manifests that they write with the
 * same checks, and with a plan of the kernel changes, which may load the module of a scheduler.
 */
export { runHostChecks } from './examine-host.ts';
export type { CheckResult } from './finding.ts';
export { simulateDirectorStart, type TrialOptions } from './try-start.ts';
export { findVipHolder, tryHealthCheck } from './try-service.ts';
export { findModule } from './kernel-modules.ts';

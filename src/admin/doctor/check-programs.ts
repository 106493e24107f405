import { existsSync, readdirSync } from 'node:fs';
import { findKeepalived, keepalivedVersion } from '#failover';
import { describeLikelyWriter } from '#plan';
import { findDaemonProgram, readText } from '#runtime';
import { oldHaproxyWarning, readHaproxyVersion } from '#switch';
import { error, ok, warning, type CheckOutcome } from './finding.ts';
import type { CheckContext } from './check-context.ts';

/** The systemd units that would program IPVS at the next boot. ipvsadm.service first empties the table. */
const competingUnits = ['keepalived', 'ldirectord', 'ipvsadm'];

export function checkKeepalived({ configuration }: CheckContext): CheckOutcome {
  if (configuration.failover === undefined && findDaemonProgram('keepalived') === undefined)
    return ok('Not installed. Only failover needs it.');
  const program = findKeepalived();
  const version = keepalivedVersion(program);
  const [, major, minor] = /^Keepalived v(\d+)\.(\d+)/.exec(version) ?? [];
  if (major === '2' && (minor === '2' || minor === '3')) return ok(`${version}.`);
  const report = major === undefined && configuration.failover !== undefined ? error : warning;
  return report(`${program} reports: ${version}.`, 'Install keepalived 2.2 or 2.3, which are tested.');
}

export function checkHaproxy({ resources }: CheckContext): CheckOutcome {
  const hasRoutes =
    resources !== undefined &&
    resources.httpRoutes.length + resources.tlsRoutes.length + resources.ingressClasses.length > 0;
  if (findDaemonProgram('haproxy') === undefined)
    return hasRoutes
      ? warning(
          'Not installed, and the manifests have routes.',
          'If the L7 switch runs on this host, install the package haproxy. Its own service is not needed.',
        )
      : ok('Not installed. Only the L7 switch needs it.');
  const { version, isOld = false } = readHaproxyVersion() ?? {};
  if (version === undefined)
    return warning('"haproxy -v" prints no version.', 'Reinstall the package haproxy.');
  if (!isOld) return ok(`HAProxy ${version}.`);
  return warning(`HAProxy ${version}: ${oldHaproxyWarning.message}.`, oldHaproxyWarning.hint);
}

/** Warns of other programs that change IPVS, whether they run now or start at boot. */
export function checkCompetingPrograms(interfaces: readonly string[]): readonly CheckOutcome[] {
  const processes = listForeignProcesses();
  const writers = [
    ...interfaces.map((name) => describeLikelyWriter({ interfaces: [name], processes: [] })),
    ...processes.map((name) => describeLikelyWriter({ interfaces: [], processes: [name] })),
  ];
  const running = writers.flatMap((writer) => {
    // `describeLikelyWriter` recognises a program that changes IPVS by its interface or process, and returns "PROGRAM; REMEDY".
    const [program, remedy] = writer?.split('; ') ?? [];
    if (remedy === undefined) return [];
    return warning(
      `This host runs ${program}, which may undo the director's changes.`,
      `${capitalize(remedy)}.`,
    );
  });
  const enabled = competingUnits
    .filter(isEnabledUnit)
    .map((unit) =>
      warning(
        `${unit}.service starts at boot, and may change the IPVS table.`,
        `Run "systemctl disable ${unit}". ${unit === 'keepalived' ? 'The director starts a keepalived of its own.' : ''}`.trimEnd(),
      ),
    );
  const warnings = [...running, ...enabled];
  return warnings.length > 0 ? warnings : [ok('No other program that changes IPVS was found.')];
}

export function isEnabledUnit(name: string): boolean {
  return existsSync(`/etc/systemd/system/multi-user.target.wants/${name}.service`);
}

/** Lists the names of running programs, without the keepalived of a director. */
export function listForeignProcesses(): readonly string[] {
  const names = readdirSync('/proc')
    .filter((pid) => /^\d+$/.test(pid))
    .filter((pid) => readText(`/proc/${pid}/cmdline`)?.includes('/failover/keepalived.conf') === false)
    .map((pid) => readText(`/proc/${pid}/comm`)?.trim() ?? '');
  return [...new Set(names)];
}

function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

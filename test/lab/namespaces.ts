/**
 * Runs a program in the lab's root on the host's own kernel, in namespaces that have only loopback. System calls cost a
 * hundredth of those in User-Mode Linux, but there is no IPVS, no second user and no virtual clock.
 */
import { spawnSync } from 'node:child_process';
import { environmentOf, makeMountPoints, repository, type LabProgram } from './lab-folder.ts';
import { labCommand, labRoot } from './root.ts';

/** All processes that the program leaves behind end with it. */
export function commandInNamespaces(program: LabProgram): string[] {
  const haproxy = program.env?.['LVS_HAPROXY'];
  return [
    labCommand('bwrap'),
    ['--unshare-user', '--unshare-net', '--unshare-pid', '--die-with-parent'],
    ['--uid', '0', '--gid', '0', '--cap-add', 'ALL'],
    ['--ro-bind', labRoot, '/', '--proc', '/proc', '--dev', '/dev', '--tmpfs', '/tmp', '--tmpfs', '/run'],
    ...makeMountPoints(program).map((folder) => ['--ro-bind', folder, folder]),
    haproxy === undefined ? [] : ['--ro-bind', haproxy, '/usr/sbin/haproxy'],
    ['--chdir', program.cwd ?? repository, '--clearenv'],
    ...Object.entries(environmentOf(program)).map((variable) => ['--setenv', ...variable]),
    program.argv,
  ].flat();
}

/** Why this host has no such namespaces, as most containers and Ubuntu's AppArmor forbid them; otherwise undefined. */
export function findNamespaceObstacle(): string | undefined {
  // Some tests need IPv6.
  const [command = '', ...args] = commandInNamespaces({
    argv: ['ip', 'address', 'replace', '::1', 'dev', 'lo'],
  });
  const { status, stderr } = spawnSync(command, args, { encoding: 'utf8' });
  return status === 0 ? undefined : (stderr.split(/[,\n]/)[0] ?? '');
}

import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { runInLab, type LabHost, type RunResult } from './host.ts';
import { bareRoot, packageFolder } from './systemd-root.ts';

/** Boots systemd as the first process of new namespaces, on a writable copy of the root. `$1` is an empty folder. */
const boot = `
set -e
cd "$1"
mkdir upper work root
mount -t overlay -o "lowerdir=$2,upperdir=upper,workdir=work" overlay root
mkdir -p root/packages root/usr/lib/modules
mount --bind "$3" root/packages
mount --bind /run/modules/lib/modules root/usr/lib/modules
mount -t proc proc root/proc
mount -t sysfs -o ro sys root/sys
mount -t cgroup2 cgroup root/sys/fs/cgroup
# Without the lab's terminals, on which systemd would start a login prompt.
mount -t tmpfs -o mode=755 dev root/dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty root/dev
mkdir root/dev/pts root/dev/shm
mount -t devpts -o newinstance,ptmxmode=666 pts root/dev/pts
mount -t tmpfs shm root/dev/shm
ln -s pts/ptmx root/dev/ptmx
# Without an ID, systemd takes this for a first boot and enables every unit.
tr -d - </proc/sys/kernel/random/uuid >root/etc/machine-id
cd root
pivot_root . mnt
umount -l mnt
exec env -i container=lab /usr/lib/systemd/systemd --unit=multi-user.target --log-target=journal
`;

/** A lab host that runs a fresh Debian under systemd. The packages to install are in `/packages`. */
export class SystemdHost {
  readonly #unshare: ChildProcess;
  readonly #pid: number;

  private constructor(unshare: ChildProcess, pid: number) {
    this.#unshare = unshare;
    this.#pid = pid;
  }

  static async boot(host: LabHost, systemdRoot = bareRoot.folder): Promise<SystemdHost> {
    assert.ok(existsSync(systemdRoot), `Only root can bootstrap ${systemdRoot}. Run this test as root once.`);
    const folder = mkdtempSync('/tmp/systemd-');
    const cgroup = `/sys/fs/cgroup/${path.basename(folder)}`;
    mkdirSync(cgroup);
    const unshare = host.spawn([
      'sh',
      '-c',
      `echo $$ >${cgroup}/cgroup.procs && exec "$@"`,
      'sh',
      'unshare',
      '--mount',
      '--pid',
      '--uts',
      '--ipc',
      '--cgroup',
      '--kill-child',
      'sh',
      '-c',
      boot,
      'sh',
      folder,
      path.resolve(systemdRoot),
      path.resolve(packageFolder),
    ]);
    let output = '';
    unshare.stderr?.on('data', (chunk) => (output += String(chunk)));
    for (let left = 600; ; left--) {
      assert.ok(unshare.exitCode === null && left > 0, `systemd did not boot: ${output}`);
      await sleep(200);
      const scope = `${cgroup}/init.scope/cgroup.procs`;
      const pids = existsSync(scope) ? readFileSync(scope, 'utf8').split('\n').map(Number) : [];
      const pid = pids.find((each) => each > 0 && existsSync(`/proc/${each}/root/run/systemd/private`));
      if (pid === undefined) continue;
      const booted = new SystemdHost(unshare, pid);
      await booted.run('systemctl is-system-running --wait');
      return booted;
    }
  }

  /** Runs a shell command as root. */
  run(command: string): Promise<RunResult> {
    const env = ['env', '-i', 'PATH=/usr/sbin:/usr/bin', 'HOME=/root'];
    return runInLab(['nsenter', '--all', `--target=${this.#pid}`, ...env, 'sh', '-ec', command]);
  }

  /** @returns the output of a command that must succeed @throws Error with the end of the journal */
  async check(command: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(command);
    if (code === 0) return stdout.trim();
    const journal = await this.run('journalctl --no-pager --lines=40');
    throw new Error(`"${command}" exited with ${code}: ${stdout}${stderr}\n${journal.stdout}`);
  }

  /** Where this process finds a file of that host. */
  pathOf(file: string): string {
    return `/proc/${this.#pid}/root${file}`;
  }

  write(file: string, text: string): void {
    writeFileSync(this.pathOf(file), text);
  }

  /** Ends all its processes at once. */
  async kill(): Promise<void> {
    const ended = once(this.#unshare, 'exit');
    process.kill(this.#pid, 'SIGKILL');
    await ended;
  }
}

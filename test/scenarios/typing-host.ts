/** A lab host at whose shell a reader types the commands of a page. */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { productFile } from '../lab/director-process.ts';
import type { LabHost } from '../lab/host.ts';
import { until } from '../support/until.ts';

const units: Readonly<Record<string, { readonly file: string; readonly ready?: RegExp }>> = {
  keepalived: { file: '/lib/systemd/system/keepalived.service' },
  'lvs-operator-director': {
    file: 'packaging/root/usr/lib/systemd/system/lvs-operator-director.service',
    ready: /director serves/,
  },
};

/**
 * Hosts share the lab's files, so each gets folders of its own. The lab has no systemd: `systemctl` runs the `ExecStart`
 * of the real unit in a process group, and signals that.
 */
export class TypingHost {
  readonly host: LabHost;
  readonly #root = mkdtempSync(join(tmpdir(), 'host-'));
  readonly #running = new Map<string, ChildProcess>();
  /** What its services have printed. */
  log = '';

  constructor(host: LabHost) {
    this.host = host;
    for (const folder of ['etc/keepalived', 'etc/lvs-operator/manifests', 'var/lib'])
      mkdirSync(this.path(folder), { recursive: true });
    const launcher = `#!/bin/sh\nexec '${process.execPath}' '${productFile}' "$@"\n`;
    this.write('/usr/bin/lvs-operator', launcher, 0o755);
    this.write(
      '/etc/lvs-operator/director.yaml',
      readFileSync('packaging/root/etc/lvs-operator/director.yaml', 'utf8'),
    );
  }

  path(file: string): string {
    return join(this.#root, file);
  }

  write(file: string, text: string, mode = 0o644): void {
    mkdirSync(dirname(this.path(file)), { recursive: true });
    writeFileSync(this.path(file), text, { mode });
  }

  /** @returns the output @throws Error if the command fails */
  async type(line: string): Promise<string> {
    if (!line.startsWith('systemctl ')) {
      const { code, stdout, stderr } = await this.host.run(this.#shell(line));
      // `plan` exits with 3 if there are changes.
      assert.ok(
        code === 0 || (code === 3 && line.includes(' plan ')),
        `${line}: status ${code}\n${stdout}${stderr}`,
      );
      return stdout;
    }
    const [, action = '', unit = ''] = /^systemctl (.+) (\S+)$/.exec(line) ?? [];
    const [, signal] = /^kill --signal=(\w+)$/.exec(action) ?? [];
    if (signal !== undefined)
      process.kill(-(this.#running.get(unit)?.pid ?? assert.fail(line)), `SIG${signal}`);
    else if (action === 'enable --now') await this.#start(unit);
    else if (action === 'disable --now') await this.#stop(unit);
    else assert.match(action, /^(?:enable|disable)$/);
    return '';
  }

  async #start(unit: string): Promise<void> {
    const { file, ready } = units[unit] ?? assert.fail(`there is no unit ${unit}`);
    const [, command] = /^ExecStart=(.*)$/m.exec(readFileSync(file, 'utf8').replaceAll('\\\n', '')) ?? [];
    const from = this.log.length;
    const child = this.host.spawn(['setsid', ...this.#shell(`exec ${command}`)], {
      // Where Debian's unit takes keepalived's flags from.
      env: {
        DAEMON_ARGS: ['pid', 'vrrp_pid', 'checkers_pid']
          .map((flag) => `--${flag}=${this.path(flag)}`)
          .join(' '),
      },
    });
    for (const stream of [child.stdout, child.stderr])
      stream?.on('data', (bytes) => (this.log += String(bytes)));
    this.#running.set(unit, child);
    await until(`${unit} has started`, () => {
      assert.equal(child.exitCode, null, this.log);
      return ready?.test(this.log.slice(from)) ?? true;
    });
  }

  async #stop(unit: string): Promise<void> {
    const child = this.#running.get(unit);
    assert.ok(child?.kill('SIGTERM'), `${unit} does not run`);
    await once(child, 'exit');
  }

  /** The lab's root is read-only, so paths that the package would create are replaced instead of mounted. */
  #shell(line: string): string[] {
    const mounts = ['/etc/keepalived', '/var/lib'].map((at) => `${this.path(at)} ${at} none bind`);
    this.write('fstab', `${mounts.join('\n')}\n`);
    const command = line.replaceAll(/\/(?:etc|usr\/bin)\/lvs-operator/g, (file) => this.path(file));
    const script = `cd ${this.#root} && mount -n -a -T fstab || exit\nPATH=$PWD/usr/bin:$PATH\n${command}`;
    return ['unshare', '--mount', 'bash', '-o', 'pipefail', '-c', script];
  }
}

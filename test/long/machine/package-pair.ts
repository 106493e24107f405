import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { DirectorStatus } from '#director';
import { EveryMethod, type HeldConnections, type Method } from '../../lab/every-method.ts';
import { formatConfiguration } from '../../lab/manifests.ts';
import { layOutNetwork, type LabNetwork } from '../../lab/network.ts';
import { SystemdHost } from '../../lab/systemd-host.ts';
import { installedRoot } from '../../lab/systemd-root.ts';
import { until, type Condition } from '../../support/until.ts';

export function writeFile(host: SystemdHost, file: string, text: string): void {
  mkdirSync(dirname(host.pathOf(file)), { recursive: true });
  host.write(file, text);
}

export function readStatus(host: SystemdHost): DirectorStatus {
  return JSON.parse(readFileSync(host.pathOf('/var/lib/lvs-operator/status.json'), 'utf8')) as DirectorStatus;
}

export const readLog = (host: SystemdHost) => host.check('journalctl -o cat -u lvs-operator-director');
const roleOf = (host: SystemdHost) =>
  readStatus(host).conditions.find(({ type }) => type === 'Owner')?.reason ?? '';

/** Two Debian hosts with the package. */
export class PackagePair {
  readonly network: LabNetwork;
  readonly services: EveryMethod;
  readonly hosts: readonly [SystemdHost, SystemdHost];

  private constructor(network: LabNetwork, hosts: readonly [SystemdHost, SystemdHost]) {
    this.network = network;
    this.services = new EveryMethod(network);
    this.hosts = hosts;
  }

  static async boot(): Promise<PackagePair> {
    const network = await layOutNetwork({ realServers: 1, directors: 2 });
    const [first, second] = await Promise.all(
      network.directors.map((host) => SystemdHost.boot(host, installedRoot)),
    );
    assert.ok(first && second);
    const pair = new PackagePair(network, [first, second]);
    await pair.services.startServers();
    for (const host of pair.hosts) {
      host.write(
        '/etc/lvs-operator/director.yaml',
        formatConfiguration({ failover: pair.services.failover }),
      );
    }
    return pair;
  }

  get master(): SystemdHost {
    return this.hosts.find((host) => roleOf(host) === 'Elected') ?? assert.fail('There is no master.');
  }

  async drainMaster(): Promise<void> {
    const { master } = this;
    await master.check('lvs-operator drain director');
    await this.until('the VIPs have moved', () => this.master !== master);
  }

  async serve(methods?: readonly Method[]): Promise<void> {
    for (const host of this.hosts)
      host.write('/etc/lvs-operator/manifests/all.yaml', this.services.formatManifests(methods));
    for (const host of this.hosts) await host.check('systemctl start lvs-operator-director');
    await this.untilServed(methods);
    await this.untilSettled();
  }

  untilServed(methods?: readonly Method[]): Promise<void> {
    return this.services.untilServed(() => this.#describe(), methods);
  }

  async untilSettled(): Promise<void> {
    await this.until(
      'there is a master and a backup, without problems',
      () =>
        this.hosts.map(roleOf).toSorted().join() === 'Elected,Standby' &&
        this.hosts.every((host) => readStatus(host).problems.length === 0),
    );
  }

  async untilRelaying(): Promise<void> {
    for (const host of this.hosts)
      await this.until('the relay is set up', async () =>
        (await host.check('ip route show table all')).includes('table 19542'),
      );
  }

  untilSynchronized(held: HeldConnections): Promise<void> {
    return this.until('both kernels know the connections', () =>
      this.hosts.every((host) => held.areIn(readFileSync(host.pathOf('/proc/1/net/ip_vs_conn'), 'utf8'))),
    );
  }

  async until(what: string, condition: Condition<boolean>): Promise<void> {
    await until(what, condition, {
      timeoutMs: 40_000,
      intervalMs: 500,
      retriesErrors: true,
      seen: () => this.#describe(),
    });
  }

  /** The network namespaces end with the machine. Linux 7.3 has panicked in a teardown that deleted them. */
  async remove(): Promise<void> {
    this.services.close();
    for (const host of this.hosts) await host.kill();
  }

  async #describe(): Promise<string> {
    const script =
      'ip -brief address; journalctl -o cat --lines=20; tail /var/lib/lvs-operator/failover/keepalived.log; lvs-operator status';
    return (await Promise.all(this.hosts.map((host) => host.run(script))))
      .map(({ stdout }) => stdout)
      .join('\n---\n');
  }
}

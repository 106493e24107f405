/** The steps that the lives of all installations share. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, it } from 'node:test';
import { Cluster } from '../real-cluster/cluster.ts';
import { readCommands } from '../real-cluster/manual.ts';
import { directorPods, waitForChart } from '../real-cluster/scenarios/shop.ts';
import { Traffic } from '../real-cluster/traffic.ts';
import { untilPasses } from '../real-cluster/until.ts';
import { openCluster, startCluster } from './boot.ts';

export class Life {
  readonly cluster: Cluster;
  #vip: string | undefined;
  #traffic: Traffic | undefined;
  #firstFailure: string | undefined;

  /** The cluster runs from the first test of the file to the last. */
  constructor(name: string) {
    this.cluster = new Cluster(`build/cluster/${name}`);
    let close: (() => Promise<void>) | undefined;
    before(async () => {
      close = await openCluster(this.cluster);
      await startCluster(this.cluster);
    });
    after(async () => {
      await this.#traffic?.abort();
      await close?.();
    });
  }

  /** Declares a test, which also fails if the client has lost a request or its open connection. */
  step(name: string, work: () => Promise<void>): void {
    void it(name, async () => {
      if (this.#firstFailure !== undefined)
        throw new Error(`It did not run, because "${this.#firstFailure}" has failed.`);
      try {
        await work();
        if (this.#traffic === undefined) return;
        await this.#traffic.flows(1);
        assert.deepEqual([...this.#traffic.failures, ...this.#traffic.broken], []);
      } catch (error) {
        this.#firstFailure = name;
        console.log(
          await this.cluster.run(`tail -n 30 ${this.cluster.folder}/logs/node?.log; kubectl get pods -A`),
        );
        throw error;
      }
    });
  }

  async deployApplication(): Promise<void> {
    await this.cluster.apply(readFileSync('test/life/application.yaml', 'utf8'));
    await this.startClient();
    // From now on, only its VirtualAddress records the VIP, and a new allocation would choose another.
    await this.cluster.run(
      `kubectl patch -n default lvsvs/shop --type=merge --patch='{"spec": {"addresses": null}}'`,
    );
  }

  /** The VIP must be the same for the whole life. */
  async startClient(): Promise<void> {
    const vip = await untilPasses('the application has a VIP', () =>
      this.read('-n default lvsvs/shop', '.status.addresses[0].ip'),
    );
    assert.equal(vip, (this.#vip ??= vip));
    await untilPasses('it is served', () => this.cluster.run(`curl --fail --max-time 2 ${vip}`));
    this.#traffic = new Traffic(this.cluster, { url: `http://${vip}/`, connections: 1 });
  }

  async untilIngressServes(): Promise<void> {
    await untilPasses('the Ingress is served', async () => {
      const vip = await this.read('-n default ingress/web', '.status.loadBalancer.ingress[0].ip');
      return this.cluster.run(`curl --fail --max-time 2 --header 'Host: web.example.org' ${vip}`);
    });
  }

  async untilDirectorIs(version: string): Promise<void> {
    await this.cluster.wait(`lvsdir/node1 --for=jsonpath={.status.version}=${version}`);
    await waitForChart(this.cluster);
  }

  async untilDirectorLacksImage(): Promise<void> {
    await untilPasses('the director lacks its image', () =>
      this.read(`pods ${directorPods}`, '..waiting.reason'),
    );
  }

  read(objects: string, field: string): Promise<string> {
    return this.cluster.run(`kubectl get ${objects} --output=jsonpath='{${field}}'`);
  }

  /** They change if a pool, a peer or a CRD was deleted, however briefly. */
  readUids(): Promise<string> {
    return this.read('lvspool,lvspeer,crds', '.items[*].metadata.uid');
  }

  async untilPoolsAndPeersAre(names: string): Promise<void> {
    await untilPasses('the pools and peers are right', async () => {
      assert.equal(await this.read('lvspool,lvspeer', '.items[*].metadata.name'), names);
      return true;
    });
  }

  async backUp(): Promise<void> {
    await this.#followBackupGuide('> backup.yaml', '');
  }

  async restore(): Promise<void> {
    const output = await this.#followBackupGuide(
      '-f backup.yaml',
      '--as=root --as-group=system:masters 2>&1 || true',
    );
    for (const line of output.trim().split('\n')) assert.match(line, / created$|\(AlreadyExists\)/);
    await this.startClient();
  }

  /** This is also the negative control of the client, and of the search for leftovers. */
  async remove(uninstall: () => Promise<unknown>): Promise<void> {
    const { cluster } = this;
    const traffic = this.#traffic ?? assert.fail('no client runs');
    const findLeftovers = async () =>
      cluster.nodes[0]?.run(
        `ipvsadm --save -n; (ip address; iptables-save) | grep -iE 'lvs|203\\.0\\.113'; true`,
      );
    assert.match(String(await findLeftovers()), /203\.0\.113/);
    await uninstall();
    await untilPasses(
      'no pod is left',
      async () => (await this.read('pods -A', '.items[*].metadata.name')) === 'web',
    );
    assert.equal(await findLeftovers(), '');
    await untilPasses('the client has noticed', () => traffic.failures.length + traffic.broken.length > 0);
    await traffic.abort();
    this.#traffic = undefined;
    await cluster.wait('--for=delete namespace/lvs-directors');
  }

  async deleteDefinitions(): Promise<void> {
    await this.cluster.run(readCommands('docs/guides/uninstall.md', 'kubectl get crds')[0] ?? assert.fail());
  }

  #followBackupGuide(text: string, suffix: string): Promise<string> {
    const command = readCommands('docs/guides/backup.md', text).find((line) => line.includes(text));
    return this.cluster.run(`${command} ${suffix}`, { cwd: this.cluster.folder });
  }
}

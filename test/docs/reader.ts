/**
 * A reader who follows pages at a shell, with the real kubectl, helm, kube-apiserver and controller. Nothing runs on nodes
 * here, so this file writes the statuses of workloads, pods and directors. test/real-cluster has real nodes.
 */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { directorType, endpointSliceType, podType } from '#cluster';
import { parseNodeSelector } from '#controller';
import type { ResourceType } from '#kube';
import { buildProduct } from '../../tools/build.ts';
import { findKubernetesProgram } from '../../tools/kubernetes-programs.ts';
import type { Environment } from '../apiserver/environment.ts';
import { valueAt } from '../apiserver/objects.ts';
import { controllerAccount } from '../chart/deployment.ts';
import { ClusterRig } from '../unit/controller/cluster-rig.ts';
import { listSwitchPod } from '../unit/controller/gateways/switch-pods.ts';
import { hostTime, sleep, time } from '../unit/lib/kube/own-time.ts';
import { until } from '../support/until.ts';
import { blocksOf, commandsOf, isShell, objectsOf, type Block } from './pages.ts';
import { assertShown, isTranscript, listExchanges, type Exchange } from './transcript.ts';

export const address = '192.0.2.77';

const product = await buildProduct();

/** These need a registry, a kubelet or a network. */
const needsMachines = /^(?:docker|skopeo|curl|npm) |^kubectl .*\bexec /;

const workloadType = (kind: string): ResourceType => ({
  group: 'apps',
  version: 'v1',
  plural: `${kind.toLowerCase()}s`,
  kind,
  isNamespaced: true,
});

export class Reader {
  readonly rig: ClusterRig;
  readonly node: string;
  /** The working directory: a checkout, as far as the pages use it. */
  readonly folder = mkdtempSync(path.join(tmpdir(), 'lvs-reader-'));
  #pods = 0;

  constructor(environment: Environment) {
    this.rig = new ClusterRig(environment);
    this.node = environment.clusterName('a');
    for (const name of ['charts', 'deploy', 'examples'])
      symlinkSync(path.resolve(name), path.join(this.folder, name));
    const release = ['tools/release.ts', '--kind=yaml', `--out=${this.folder}/dist/release`];
    execFileSync(process.execPath, release);
    symlinkSync(product.file, path.join(this.folder, 'dist/lvs-operator.mjs'));
    const bin = path.join(this.folder, 'bin');
    mkdirSync(bin);
    for (const name of ['kubectl', 'helm'] as const)
      symlinkSync(findKubernetesProgram(name), path.join(bin, name));
    const script = `#!/bin/sh\nexec '${process.execPath}' '${product.file}' "$@"\n`;
    writeFileSync(path.join(bin, 'lvs-operator'), script, { mode: 0o755 });
  }

  async close(): Promise<void> {
    await this.rig.close();
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }

  /** @returns its output @throws Error with its output if it fails */
  async run(command: string): Promise<string> {
    const env = {
      PATH: `${path.join(this.folder, 'bin')}:${process.env['PATH']}`,
      HOME: this.folder,
      NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
      KUBECONFIG: this.rig.environment.kubeconfigFile,
    };
    const options = { cwd: this.folder, env, timeout: 400_000 };
    return (await promisify(execFile)('bash', ['-o', 'pipefail', '-c', command], options)).stdout;
  }

  /** Follows a page, or the sections with these headings. */
  async follow(page: string, ...headings: readonly string[]): Promise<void> {
    const blocks = blocksOf(page).filter(
      ({ heading }) => headings.length === 0 || headings.includes(heading),
    );
    for (const wanted of headings)
      assert.ok(
        blocks.some(({ heading }) => heading === wanted),
        `${page} has no block below "${wanted}"`,
      );
    for (const block of blocks) {
      if (block.language === 'yaml') await this.#apply(block);
      else if (isShell(block)) for (const line of commandsOf(block)) await this.type(line);
      else if (isTranscript(block)) for (const one of listExchanges(block.text)) await this.expect(one);
    }
  }

  /** Types a line of a page, and does what the cluster's machines would do in response. */
  async type(line: string): Promise<void> {
    if (needsMachines.test(line)) return;
    const command = this.fillIn(line);
    if (command.includes('rollout status daemonset')) await this.#runDirectorPod();
    const waits = /^kubectl wait | --wait$/.test(command);
    if (waits) await this.whileDirectorReports(() => this.run(command));
    else if (command.startsWith('kubectl get ')) await this.#runUntilFound(command);
    else await this.run(command);
    if (command === 'kubectl apply -f examples/quick-start') await this.runPods('web', 80);
    if (command.startsWith('helm install') || command.includes('switch.enabled=true'))
      await this.#runController();
  }

  fillIn(text: string): string {
    return text
      .replaceAll('NODE', this.node)
      .replaceAll('SELECTOR', 'role=edge')
      .replaceAll('RANGE', `${address}-192.0.2.79`)
      .replaceAll('ADDRESS', address)
      .replaceAll('REPOSITORY', 'images.example');
  }

  /** A node without the label of directors. */
  async addNode(): Promise<void> {
    await this.rig.node('a');
    await this.run(`kubectl label node ${this.node} networking.lvs-operator.io/director- role=edge`);
  }

  /** Three ready pods with the label `app: NAME`, as endpoints of the Service NAME. */
  async runPods(name: string, port: number, portName = ''): Promise<void> {
    const { client } = this.rig;
    const endpoints = [];
    for (const number of [1, 2, 3]) {
      const ip = `10.8.0.${++this.#pods}`;
      const metadata = { name: `${name}-${number}`, namespace: 'default', labels: { app: name } };
      const resources = { limits: { cpu: String(number) } };
      const spec = { containers: [{ name: 'main', image: 'example.org/main', resources }] };
      const pod = await client.create(podType, { apiVersion: 'v1', kind: 'Pod', metadata, spec });
      const status = {
        phase: 'Running',
        podIP: ip,
        podIPs: [{ ip }],
        conditions: [{ type: 'Ready', status: 'True' }],
      };
      await client.mergePatch(podType, metadata, { status }, { subresource: 'status' });
      const targetRef = { kind: 'Pod', name: metadata.name, namespace: 'default', uid: pod.metadata.uid };
      endpoints.push({ addresses: [ip], conditions: { ready: true }, targetRef });
    }
    await client.create(endpointSliceType, {
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: { name, namespace: 'default', labels: { 'kubernetes.io/service-name': name } },
      addressType: 'IPv4',
      endpoints,
      ports: [{ name: portName, port, protocol: 'TCP' }],
    });
  }

  /** A director reports, again and again, that it has programmed everything and has no connections. */
  async whileDirectorReports<T>(work: () => Promise<T>): Promise<T> {
    const over = new AbortController();
    const reports = (async () => {
      while (!over.signal.aborted) {
        const director = await this.rig.get(directorType, this.node);
        const type = valueAt(director, '.spec.maintenance.drain') === true ? 'Drained' : 'Ready';
        const since = {
          observedGeneration: director?.metadata.generation,
          lastTransitionTime: '2026-01-01T00:00:00Z',
        };
        await listSwitchPod(this.rig.client, controllerAccount.namespace);
        await this.rig.director('a', {
          conditions: [{ type, status: 'True', reason: type, message: '', ...since }],
        });
        await sleep(500);
      }
    })();
    const [result] = await Promise.all([work().finally(() => over.abort()), reports]);
    return result;
  }

  /** The controller creates the VirtualService of a Service a moment after the Service. No person types that fast. */
  #runUntilFound(command: string): Promise<void> {
    return time.until(`"${command}" finds its object`, async () => {
      try {
        await this.run(command);
        return true;
      } catch (error) {
        if (String(error).includes('(NotFound)')) return false;
        throw error;
      }
    });
  }

  /** Repeats a command until it prints what the page shows. It must succeed, unless it inspects a fault. */
  async expect(exchange: Exchange): Promise<void> {
    const mayFail = exchange.command.startsWith('lvs-operator inspect ') && /^Warning /m.test(exchange.shown);
    const command = `${this.fillIn(exchange.command)} 2>&1${mayFail ? ' || true' : ''}`;
    const isShown = async () =>
      assertShown(exchange, (await this.run(command)).replaceAll(this.node, 'NODE'));
    await this.whileDirectorReports(() =>
      until('the output is that of the page', isShown, { retriesErrors: true }),
    );
  }

  async #apply(block: Block): Promise<void> {
    // The CRD of frr-k8s is not here, and a DirectorConfiguration is a file of a host.
    if (objectsOf(block).some(({ kind }) => kind === 'FRRConfiguration' || kind === 'DirectorConfiguration'))
      return;
    const file = block.label ?? 'objects.yaml';
    writeFileSync(path.join(this.folder, file), this.fillIn(block.text));
    await this.run(
      file === 'values.yaml'
        ? `helm upgrade lvs-operator charts/lvs-operator -n lvs-system --reset-then-reuse-values --values ${file}`
        : `kubectl apply --validate=strict -f ${file}`,
    );
    if (/withoutClass|^ingress:/m.test(block.text)) await this.#runController();
  }

  /** With the account and the flags of the installed chart. */
  async #runController(): Promise<void> {
    const values = JSON.parse(
      await this.run('helm get values lvs-operator -n lvs-system -o json'),
    ) as unknown;
    const nodes = valueAt(values, '.director.nodes');
    await this.rig.restart({
      directorNodes: typeof nodes === 'string' ? parseNodeSelector(nodes) : undefined,
      kubeconfigFile: await this.rig.environment.kubeconfigOf(controllerAccount),
      leaseNamespace: controllerAccount.namespace,
      chartConfigMapName: 'lvs-chart-objects',
      time: hostTime,
      servesWithoutClass: valueAt(values, '.services.withoutClass') === true,
      hasSwitches: valueAt(values, '.switch.enabled') === true,
      hasIngresses: valueAt(values, '.ingress.enabled') === true,
    });
  }

  #runDirectorPod(): Promise<void> {
    return this.#report(
      'DaemonSet',
      { namespace: 'lvs-directors', name: 'lvs-director' },
      {
        currentNumberScheduled: 1,
        desiredNumberScheduled: 1,
        updatedNumberScheduled: 1,
        numberAvailable: 1,
        numberReady: 1,
        numberMisscheduled: 0,
      },
    );
  }

  async #report(kind: string, name: { namespace: string; name: string }, counts: object): Promise<void> {
    const { metadata } = await this.rig.client.get(workloadType(kind), name);
    const status = { observedGeneration: metadata.generation, ...counts };
    await this.rig.client.mergePatch(workloadType(kind), name, { status }, { subresource: 'status' });
  }
}

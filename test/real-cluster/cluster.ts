/** A running cluster, as its administrator sees it from the client's host. */
import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ClusterNode } from './cluster-node.ts';
import { ImageStore } from './images.ts';
import { Pki } from './pki.ts';
import { repository, runProgram, type RunOptions } from './run-program.ts';
import { Sandbox, systemPath } from './sandbox.ts';
import { nodeNumbers } from './topology.ts';
import { limitSeconds, untilPasses } from './until.ts';

/** For `kubectl wait`, `kubectl rollout status` and `helm --wait`. */
export const timeoutFlag = `--timeout=${limitSeconds}s`;

/** All of its state is in the folder, so several processes can use one cluster. boot.ts starts it. */
export class Cluster {
  readonly folder: string;
  readonly sandbox: Sandbox;
  readonly pki: Pki;
  readonly images: ImageStore;
  readonly nodes: readonly ClusterNode[];

  constructor(folder: string) {
    this.folder = path.resolve(folder);
    this.sandbox = new Sandbox(this.folder);
    this.pki = new Pki(this.folder);
    this.images = new ImageStore(this.folder);
    this.nodes = nodeNumbers.map((number) => new ClusterNode(this.sandbox, number));
  }

  get isRunning(): boolean {
    return this.sandbox.holder !== undefined;
  }

  /** Whether its user installs the pod network and metrics.k8s.io. */
  get isBare(): boolean {
    return existsSync(path.join(this.folder, 'bare'));
  }

  markAsBare(): void {
    writeFileSync(path.join(this.folder, 'bare'), '');
  }

  /** The command line that runs `argv` on the client's host, where kubectl, helm and lvs-operator are on the PATH. */
  onClient(argv: readonly string[], cwd = repository): string[] {
    return this.sandbox.enter([
      'nsenter',
      '--net=/run/netns/client',
      'env',
      `--chdir=${cwd}`,
      `PATH=${path.join(this.folder, 'bin')}:${systemPath}`,
      `HOME=${path.join(this.folder, 'home')}`,
      `KUBECONFIG=${this.pki.file('admin.conf')}`,
      ...argv,
    ]);
  }

  /**
   * Runs shell commands on the client's host, up to the first that fails.
   * @returns standard output
   */
  run(script: string, { cwd, input = '' }: Pick<RunOptions, 'cwd' | 'input'> = {}): Promise<string> {
    return runProgram(this.onClient(['bash', '--norc', '-eo', 'pipefail', '-c', script], cwd), {
      input,
      label: script,
    });
  }

  /** @param what the arguments of `kubectl get` */
  async get<T>(what: string): Promise<T> {
    return JSON.parse(await this.run(`kubectl get ${what} --output=json`));
  }

  /** @param manifests YAML */
  async apply(manifests: string): Promise<void> {
    await this.run('kubectl apply --server-side --filename=-', { input: manifests });
  }

  /** @param what the arguments of `kubectl wait` */
  async wait(what: string): Promise<void> {
    await this.run(`kubectl wait ${what} ${timeoutFlag}`);
  }

  /** `kubectl wait` fails at once for a CRD whose conditions are still null. */
  async waitForDefinitions(): Promise<void> {
    await untilPasses('all CRDs are established', () =>
      this.run(`kubectl wait --for=condition=Established crds --all ${timeoutFlag}`),
    );
  }

  /** @param what the arguments of `kubectl rollout status` */
  async waitForRollout(what: string): Promise<void> {
    await this.run(`kubectl rollout status ${what} ${timeoutFlag}`);
  }
}

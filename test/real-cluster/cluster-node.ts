/** A node: a User-Mode Linux on a tap device, with containerd, kubelet and kube-proxy (node/init.sh). */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { findKubernetesProgram } from '../../tools/kubernetes-programs.ts';
import { nftModules } from '../lab/nft-modules.ts';
import { listProcessors } from '../lab/processor.ts';
import { umlKernel } from '../lab/root.ts';
import { compileLibrary } from '../lab/compile-library.ts';
import type { Pki } from './pki.ts';
import type { Sandbox } from './sandbox.ts';
import { nodeAddress, nodeName, nodeNumbers } from './topology.ts';

/** Mounts the root of the nodes at /run/root of the sandbox, and makes their disks. */
export async function prepareNodes(sandbox: Sandbox, debianRoot: string, pki: Pki): Promise<void> {
  const preload = compileLibrary(['whole-state.c']);
  const script = `mkdir /run/root; mount --bind "$0" /run/root; cd /run/root
    mount -t tmpfs cluster cluster; mkdir cluster/node cluster/pki
    mount --bind "$1" cluster/node; mount --bind "$2" cluster/pki; mount --bind "$3" usr/lib/modules
    mount --bind "$4" opt/kubernetes; mount --bind "$5" opt/cni; cp "$6" /run/whole-state.so
    for number in ${nodeNumbers.join(' ')}; do mkfs.ext4 -q -E lazy_itable_init=0 /run/disk$number 2G; done`;
  await sandbox.run([
    'sh',
    '-ec',
    script,
    debianRoot,
    path.join(import.meta.dirname, 'node'),
    pki.folder,
    nftModules,
    path.dirname(findKubernetesProgram('kubelet')),
    path.resolve(findKubernetesProgram('cnitool'), '../../lib/cni'),
    preload,
  ]);
}

export class ClusterNode {
  readonly name: string;
  readonly address: string;
  readonly #number: number;
  readonly #sandbox: Sandbox;

  constructor(sandbox: Sandbox, number: number) {
    this.name = nodeName(number);
    this.address = nodeAddress(number);
    this.#number = number;
    this.#sandbox = sandbox;
  }

  /** Returns at once. The node's disk keeps what it had. */
  async powerOn(): Promise<void> {
    const number = this.#number;
    // A kernel and its programs take turns, which is faster on one processor of the host.
    const processors = listProcessors();
    await this.#sandbox.start(this.name, [
      'taskset',
      '--cpu-list',
      `${processors[number % processors.length]}`,
      'env',
      'TMPDIR=/run',
      'HOME=/run',
      'LD_PRELOAD=/run/whole-state.so',
      umlKernel.program,
      'mem=2048M',
      'rootfstype=hostfs',
      'rootflags=/run/root',
      'ro',
      'init=/cluster/node/init.sh',
      `ubd0=/run/disk${number}`,
      `eth0=tuntap,tap${number},02:00:00:00:00:1${number}`,
      'con=null',
      'con0=null,fd:1',
      'quiet',
      'selinux=0',
      `NUMBER=${number}`,
    ]);
  }

  isOn(): Promise<boolean> {
    return this.#sandbox.isAlive(this.name);
  }

  /** Kills the kernel. Nothing on the node gets a warning. */
  cutPower(): Promise<void> {
    return this.#sandbox.kill(this.name);
  }

  /**
   * Runs shell commands as root of the node.
   * @returns standard output and error
   * @throws Error unless the last command exits with status 0
   */
  async run(script: string): Promise<string> {
    if (!(await this.isOn())) throw new Error(`${this.name} is off.`);
    const talk = 'exec 3<>"/dev/tcp/$0/2323" && cat >&3 && cat <&3';
    const output = await this.#sandbox
      .run(['timeout', '180', 'bash', '--norc', '-c', talk, this.address], {
        input: `(\n${script}\n) 2>&1 </dev/null; echo "status $?"; exit\n`,
        label: `${script} on ${this.name}`,
      })
      .catch((error: Error) => {
        throw new Error(`${error.message}\n${this.#describeCrash()}`, { cause: error });
      });
    const success = 'status 0\n';
    if (!output.endsWith(success)) throw new Error(`"${script}" failed on ${this.name}:\n${output}`);
    return output.slice(0, -success.length);
  }

  /** A kernel that has crashed can leave processes behind, so its node only seems not to respond. */
  #describeCrash(): string {
    const log = readFileSync(this.#sandbox.logFile(this.name), 'utf8');
    const lines = log.match(/^.*(?:panic|BUG|Oops|RIP:|Bus error|Segmentation fault).*$/gm) ?? [];
    return `The console of ${this.name} shows ${lines.length === 0 ? 'no crash.' : `this:\n${lines.slice(0, 6).join('\n')}`}`;
  }
}

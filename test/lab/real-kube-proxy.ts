import type { ChildProcess } from 'node:child_process';
import type { LabHost } from './host.ts';
import { podNetworks } from './kube-proxy.ts';

/**
 * A kube-proxy that serves instead of the rules of `kube-proxy.ts`, to see whether these are right:
 * `LVS_KUBE_PROXY=/usr/bin/kube-proxy npm run test:kernel -- --filter operator-nodes`.
 */
export const realKubeProxyPath = process.env['LVS_KUBE_PROXY'];

export class RealKubeProxy {
  readonly #child: ChildProcess;
  log = '';

  private constructor(name: string, child: ChildProcess) {
    this.#child = child;
    for (const stream of [child.stdout, child.stderr])
      stream?.on('data', (chunk: Buffer) => (this.log += `${name}: ${chunk}`));
  }

  static async start(
    { name, host }: { readonly name: string; readonly host: LabHost },
    kubeconfig: string,
    mode: 'iptables' | 'nftables' | 'ipvs' = 'iptables',
    program = realKubeProxyPath,
    moreFlags: Readonly<Record<string, string>> = {},
  ): Promise<RealKubeProxy> {
    const flags = {
      kubeconfig,
      'kube-api-content-type': 'application/json',
      'hostname-override': name,
      'proxy-mode': mode,
      'cluster-cidr': `${podNetworks.IPv4},${podNetworks.IPv6}`,
      'conntrack-max-per-core': '0',
      'conntrack-tcp-timeout-established': '0s',
      'conntrack-tcp-timeout-close-wait': '0s',
      // The widest choice, where a NodePort answers on every address of the node.
      'nodeport-addresses': '0.0.0.0/0,::/0',
      v: '4',
      ...moreFlags,
    };
    const argv = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    // It is linked without the C library, which the lab's preloaded library needs.
    const env = { LD_PRELOAD: '' };
    return new RealKubeProxy(name, host.spawn([program ?? '', ...argv], { env }));
  }

  get isOver(): boolean {
    return this.#child.exitCode !== null;
  }

  pause(): void {
    this.#child.kill('SIGSTOP');
  }

  resume(): void {
    this.#child.kill('SIGCONT');
  }
}

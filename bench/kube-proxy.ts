/** Runs the real kube-proxy in the lab or in a network namespace, with its default periods. */
import { execFileSync, spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { runInLab, type LabHost } from '../test/lab/host.ts';
import { ProductProcess } from './product-process.ts';

const startWithinMinutes = 6;

export interface ProxySetup {
  readonly program: string;
  readonly mode: 'iptables' | 'ipvs' | 'nftables';
  /** For the mode `ipvs`: where Debian's ipset is unpacked, and the input for `ipset restore`. */
  readonly ipset?: { readonly root: string; readonly saved: string };
}

interface ProxyOptions extends ProxySetup {
  readonly node: string;
  /** @default the service account of a pod */
  readonly kubeconfig?: string;
  /** @default the network namespace of this process */
  readonly host?: LabHost;
}

/** Resolves once it has written all Services. */
export async function startKubeProxy({
  program,
  mode,
  ipset,
  node,
  kubeconfig,
  host,
}: ProxyOptions): Promise<ProductProcess> {
  if (mode === 'ipvs') execFileSync('modprobe', ['-a', 'ip_vs', 'ip_vs_rr', 'nf_conntrack']);
  const flags = [
    `--proxy-mode=${mode}`,
    `--hostname-override=${node}`,
    '--cluster-cidr=10.128.0.0/9',
    '--conntrack-max-per-core=0',
    '--conntrack-tcp-timeout-established=0s',
    '--conntrack-tcp-timeout-close-wait=0s',
    ...(kubeconfig === undefined
      ? []
      : [`--kubeconfig=${kubeconfig}`, '--kube-api-content-type=application/json']),
  ];
  const env = {
    ...(ipset !== undefined && {
      PATH: `${ipset.root}/sbin:${ipset.root}/usr/sbin:${process.env['PATH']}`,
      LD_LIBRARY_PATH: `${ipset.root}/usr/lib/x86_64-linux-gnu`,
    }),
    // It is linked without the C library, which the lab's preloaded library needs.
    LD_PRELOAD: '',
  };
  if (ipset !== undefined) execFileSync('ipset', ['-exist', 'restore'], { env, input: ipset.saved });
  const proxy = ProductProcess.watch(
    host?.spawn([program, ...flags], { env }) ?? spawn(program, flags, { env: { ...process.env, ...env } }),
  );
  const scrape = ['curl', '--silent', '--noproxy', '*', 'http://127.0.0.1:10249/metrics'];
  const endMs = performance.now() + startWithinMinutes * 60_000;
  // Each curl takes the lab's only CPU from kube-proxy.
  for (let waitMs = 1000; performance.now() < endMs; await sleep((waitMs *= 1.05))) {
    proxy.checkAlive();
    const { stdout } = await (host?.run(scrape) ?? runInLab(scrape));
    if (/^kubeproxy_sync_proxy_rules_last_timestamp_seconds\S*IPv4\S* [1-9]/m.test(stdout)) return proxy;
    if (
      /^kubeproxy_sync_proxy_rules_(?:iptables_restore|nftables_sync)_failures_total\S*IPv4\S* [1-9]/m.test(
        stdout,
      )
    )
      throw new Error(`kube-proxy cannot write its rules:\n${proxy.log}`);
  }
  throw new Error(`kube-proxy needs more than ${startWithinMinutes} minutes to start:\n${proxy.log}`);
}

/**
 * Six ways to break a cluster in the state of "Helm adds a second director". The names of the objects do not give the
 * faults away, so that a reader can be asked to find them.
 */
import type { Cluster } from './cluster.ts';

export interface Fault {
  /** What `status` must say of it. */
  readonly reason: RegExp;
  readonly message: RegExp;
  /** The objects that it adds. */
  readonly manifests: string;
  cause(cluster: Cluster): Promise<void>;
  repair(cluster: Cluster): Promise<void>;
}

const group = 'networking.lvs-operator.io';
/** The client's host takes it. */
export const contestedAddress = '192.0.2.163';

/** Each fault has a pool of its own, so that each can be repaired alone. */
const pool = (name: string, address: string): string => `
apiVersion: ${group}/v1alpha1
kind: AddressPool
metadata: { name: ${name} }
spec: { addresses: [${address}], namespaces: [default], keepReleasedSeconds: 0, announce: { l2: {} } }
---`;

const service = (namespace: string, name: string, annotations = ''): string => `
apiVersion: v1
kind: Service
metadata: { namespace: ${namespace}, name: ${name}, annotations: { ${annotations} } }
spec: { type: LoadBalancer, loadBalancerClass: ${group}/lvs, selector: { app: ${name} }, ports: [{ port: 80 }] }`;

/** A VirtualService for the pods of the shop. */
const virtualService = (name: string, address: string, fields = ''): string => `${pool(name, address)}
apiVersion: ${group}/v1alpha1
kind: VirtualService
metadata: { namespace: default, name: ${name} }
spec: { addresses: [{ ip: ${address} }], ports: [{ port: 80 }], ${fields} }
---
apiVersion: ${group}/v1alpha1
kind: RealServer
metadata: { namespace: default, name: ${name} }
spec: { virtualServiceRef: { name: ${name} }, podSelector: { matchLabels: { app: shop } } }`;

/** @param steps change the hosts before the objects are added, and after they are deleted */
function fault(
  told: Pick<Fault, 'reason' | 'message' | 'manifests'>,
  steps: Partial<Record<'cause' | 'repair', (cluster: Cluster) => Promise<unknown>>> = {},
): Fault {
  const { manifests } = told;
  return {
    ...told,
    async cause(cluster) {
      await steps.cause?.(cluster);
      if (manifests !== '') await cluster.apply(manifests);
    },
    async repair(cluster) {
      if (manifests !== '')
        await cluster.run('kubectl delete --ignore-not-found --filename=-', { input: manifests });
      await steps.repair?.(cluster);
    },
  };
}

const onNodes = (script: string) => (cluster: Cluster) =>
  Promise.all(cluster.nodes.map((node) => node.run(script)));
const onClient = (script: string) => (cluster: Cluster) => cluster.run(script);

export const faults = {
  // No pool admits the namespace kube-public.
  'no-pool': fault({
    reason: /^(?:NoDefaultPool|NamespaceNotAdmitted)$/,
    message: /kube-public/,
    manifests: service('kube-public', 'billing'),
  }),

  'no-director': fault(
    { reason: /^NoDirectors$/, message: /label/, manifests: '' },
    {
      cause: onClient(`kubectl label nodes --all ${group}/director-`),
      repair: onClient(`kubectl label nodes --all --overwrite ${group}/director=`),
    },
  ),

  'pods-not-ready': fault({
    reason: /^NoReadyPods$/,
    message: /catalog \(\w*NotReady\)/,
    manifests: `${pool('catalog', '192.0.2.160')}${service('default', 'catalog', `${group}/addresses: 192.0.2.160`)}
---
apiVersion: v1
kind: Pod
metadata: { namespace: default, name: catalog, labels: { app: catalog } }
spec:
  terminationGracePeriodSeconds: 1
  containers: [{ name: nginx, image: nginx, readinessProbe: { tcpSocket: { port: 81 } } }]`,
  }),

  'failing-check': fault({
    reason: /^ConnectionRefused$/,
    message: /10\.244\.\d+\.\d+:80\b/,
    manifests: virtualService(
      'search',
      '192.0.2.161',
      'healthCheck: { tcp: {}, port: 81, intervalSeconds: 3, timeoutSeconds: 3, failureThreshold: 1 }',
    ),
  }),

  // Directors load all schedulers when they start, so this one is unloaded, and the kernel may not load it again.
  'missing-module': fault(
    {
      reason: /^(?:SchedulerUnavailable|LVS_SCHEDULER_UNAVAILABLE)$/,
      message: /ip_vs_nq/,
      manifests: virtualService('media', '192.0.2.162', 'scheduler: nq'),
    },
    {
      cause: onNodes(`set -e
        printf '%s\\n' '#!/bin/sh' 'case "$*" in *ip_vs_nq*) exit 1 ;; esac' 'exec /usr/sbin/modprobe "$@"' >/run/modprobe
        chmod +x /run/modprobe
        echo /run/modprobe >/proc/sys/kernel/modprobe
        if grep -q '^ip_vs_nq ' /proc/modules; then rmmod ip_vs_nq; fi`),
      repair: onNodes('echo /usr/sbin/modprobe >/proc/sys/kernel/modprobe && modprobe ip_vs_nq'),
    },
  ),

  // Linux replies to ARP for the addresses of all its interfaces.
  'address-conflict': fault(
    {
      reason: /^(?:AddressInUse|HeldByAnotherHost|ClaimedByAnotherHost)$/,
      message: /192\.0\.2\.163 .* hardware address /,
      manifests: virtualService('checkout', contestedAddress),
    },
    {
      cause: onClient(`ip address replace ${contestedAddress}/32 dev lo`),
      repair: onClient(`ip address flush dev lo to ${contestedAddress}/32`),
    },
  ),
} as const satisfies Record<string, Fault>;

/** Whether the text of `status` has a problem with this reason and message, and a remedy for it. */
export function isNamed({ reason, message }: Fault, status: string): boolean {
  return status.split('\n\n').some((section) => {
    const [, word = '', text = ''] = /^ERROR (\S+)(.*)$/.exec(section.replaceAll(/\s+/g, ' ')) ?? [];
    return reason.test(word) && message.test(text) && text.includes(' Fix: ');
  });
}

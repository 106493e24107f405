/** The network and the control plane: ordinary processes in the sandbox. */
import { findKubernetesProgram, type KubernetesProgram } from '../../tools/kubernetes-programs.ts';
import type { Pki } from './pki.ts';
import type { Sandbox } from './sandbox.ts';
import { clientAddress, controlPlaneAddress, nodeAddress, nodeNumbers, podNetwork } from './topology.ts';
import { untilPasses } from './until.ts';

export async function layOutNetwork(sandbox: Sandbox): Promise<void> {
  const ip = (flags: readonly string[], lines: readonly string[]): Promise<string> =>
    sandbox.run(['ip', ...flags, '-batch', '-'], { input: `${lines.join('\n')}\n` });
  await sandbox.run(['ip', 'netns', 'add', 'client']);
  await ip(
    [],
    [
      'link set lo up',
      // A bridge without an address of its own takes another one whenever its ports change.
      'link add br0 up address 02:00:00:00:00:01 type bridge mcast_snooping 0',
      `address add ${controlPlaneAddress}/24 dev br0`,
      'link add client up master br0 type veth peer name eth0 netns client',
      ...nodeNumbers.flatMap((number) => [
        `tuntap add tap${number} mode tap`,
        `link set tap${number} master br0 up`,
        `route add ${podNetwork(number)} via ${nodeAddress(number)}`,
      ]),
    ],
  );
  await ip(
    ['-netns', 'client'],
    ['link set lo up', `address add ${clientAddress}/24 dev eth0`, 'link set eth0 up'],
  );
}

export async function startControlPlane(sandbox: Sandbox, pki: Pki): Promise<void> {
  const start = (
    name: KubernetesProgram,
    flags: Readonly<Record<string, string | number | boolean>>,
  ): Promise<void> =>
    sandbox.start(name, [
      findKubernetesProgram(name),
      ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`),
    ]);
  const kubectl = (...args: readonly string[]): Promise<string> =>
    sandbox.run([
      'HOME=/run',
      findKubernetesProgram('kubectl'),
      `--kubeconfig=${pki.file('root.conf')}`,
      ...args,
    ]);

  // As kubeadm sets it. Watches of quiet kinds get bookmarks only after such a notification.
  await start('etcd', { 'data-dir': '/run/etcd', 'experimental-watch-progress-notify-interval': '5s' });
  await start('kube-apiserver', {
    'etcd-servers': 'http://127.0.0.1:2379',
    'bind-address': controlPlaneAddress,
    'advertise-address': controlPlaneAddress,
    'tls-cert-file': pki.file('apiserver.crt'),
    'tls-private-key-file': pki.file('apiserver.key'),
    'client-ca-file': pki.file('ca.crt'),
    'kubelet-client-certificate': pki.file('root.crt'),
    'kubelet-client-key': pki.file('root.key'),
    'kubelet-preferred-address-types': 'InternalIP',
    'service-account-key-file': pki.file('service-accounts.crt'),
    'service-account-signing-key-file': pki.file('service-accounts.key'),
    'service-account-issuer': 'https://kubernetes.default.svc',
    'service-cluster-ip-range': '10.96.0.0/16',
    'authorization-mode': 'Node,RBAC',
    'enable-admission-plugins': 'NodeRestriction',
    'allow-privileged': true,
    // The control plane has no kube-proxy, so it reaches an aggregated API at its pods.
    'enable-aggregator-routing': true,
    // As kubeadm sets them. An aggregated API learns from these headers who is asking.
    'requestheader-client-ca-file': pki.file('front-proxy.crt'),
    'requestheader-username-headers': 'X-Remote-User',
    'requestheader-group-headers': 'X-Remote-Group',
    'requestheader-extra-headers-prefix': 'X-Remote-Extra-',
    'proxy-client-cert-file': pki.file('front-proxy.crt'),
    'proxy-client-key-file': pki.file('front-proxy.key'),
  });
  await untilPasses(`the API server is ready (see ${sandbox.logFile('kube-apiserver')})`, () =>
    kubectl('get', '--raw=/readyz'),
  );
  await kubectl(
    'create',
    'clusterrolebinding',
    'administrator',
    '--clusterrole=cluster-admin',
    '--user=administrator',
  );
  const alone = { 'leader-elect': false, 'secure-port': 0 };
  await start('kube-controller-manager', {
    ...alone,
    kubeconfig: pki.file('controller-manager.conf'),
    'use-service-account-credentials': true,
    'service-account-private-key-file': pki.file('service-accounts.key'),
    'root-ca-file': pki.file('ca.crt'),
    'flex-volume-plugin-dir': '/run/flex-volumes',
    // A node that is short of CPU time is not dead.
    'node-monitor-grace-period': '180s',
  });
  await start('kube-scheduler', { ...alone, kubeconfig: pki.file('scheduler.conf') });
}

/** `node kubelet.ts NUMBER PKI_FOLDER` registers a node, and runs its pods as plain processes. README.md says why. */
import { execSync, spawn } from 'node:child_process';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { controlPlaneAddress, nodeAddress, nodeName, podNetwork } from '../real-cluster/topology.ts';
import { NodeApi } from './node-api.ts';
import { PodProcesses, type Pod } from './pod-processes.ts';

const number = Number(process.argv[2]);
const api = new NodeApi(process.argv[3] ?? '');
const [name, address] = [nodeName(number), nodeAddress(number)];
const isLab = process.env['LAB'] === '1';
const role = 'node-role.kubernetes.io/control-plane';

if (isLab) {
  execSync(`set -e; ip address add ${address}/24 dev eth0; ip link set eth0 up; ip route add default via ${controlPlaneAddress}
    echo 1 >/proc/sys/net/ipv4/ip_forward`);
  // For `ClusterNode.run`.
  createServer((socket) => {
    const shell = spawn('sh');
    socket.on('error', console.log).pipe(shell.stdin);
    shell.stdout.pipe(socket);
  }).listen(2323, address);
}

const status = () => ({
  addresses: [{ type: 'InternalIP', address }],
  capacity: { cpu: '64', memory: '64Gi', pods: '110' },
  conditions: [{ type: 'Ready', status: 'True', lastHeartbeatTime: new Date().toISOString() }],
});
await api.ask('POST', 'nodes', {
  metadata: { name, labels: { 'kubernetes.io/os': 'linux', ...(isLab && { [role]: '' }) } },
  spec: { podCIDRs: [podNetwork(number)], taints: isLab ? [{ key: role, effect: 'NoSchedule' }] : [] },
  status: status(),
});
setInterval(
  () => void api.ask('PATCH', `nodes/${name}/status`, { status: status() }).catch(console.log),
  30_000,
);

const pods = new Map<string, PodProcesses>();
const events = await api.open(
  'GET',
  `pods?watch=true&resourceVersion=0&timeoutSeconds=86400&fieldSelector=spec.nodeName=${name}`,
);
for await (const line of createInterface(events)) {
  const { type, object: pod } = JSON.parse(line) as { type: string; object: Pod };
  if ((pod.spec.hostNetwork === true) !== isLab)
    throw new Error(`${pod.metadata.name} is on the wrong node.`);
  const { uid, deletionTimestamp } = pod.metadata;
  if (!pods.has(uid))
    pods.set(uid, new PodProcesses(api, pod, isLab ? address : `10.244.${number}.${pods.size + 2}`));
  if (type === 'DELETED' || deletionTimestamp !== undefined) pods.get(uid)?.end();
}

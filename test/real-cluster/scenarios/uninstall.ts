/** After an uninstall, nodes and API server are as they were before. */
import assert from 'node:assert/strict';
import type { ClusterNode } from '../cluster-node.ts';
import type { Cluster } from '../cluster.ts';
import { readCommands } from '../manual.ts';
import { untilPasses } from '../until.ts';
import { sampleShop } from './shop.ts';

/** Each prints what a node has beyond the things of Kubernetes and of node/init.sh. */
const leftovers = {
  'IPVS services': 'ipvsadm --save -n',
  'IPVS sync daemons': 'ipvsadm --list --daemon',
  links: `ip -oneline link | grep -vE '^[0-9]+: (lo|eth0|cni0|veth[0-9a-f]+)[:@]'`,
  addresses: `ip -oneline address | grep -vE ' (127\\.0\\.0\\.1|::1|fe80:.*|192\\.0\\.2\\.1[12]|10\\.244\\.[12]\\.1)/'`,
  'routing rules': `(ip -4 rule; ip -6 rule) | grep -vE 'from all lookup (local|main|default)$'`,
  routes: `ip -4 route show table all | grep -vE 'proto kernel|^(default|10\\.244\\.[12]\\.0/24) via'`,
  'packet rules': `for save in iptables-legacy-save ip6tables-legacy-save iptables-nft-save ip6tables-nft-save; do $save 2>&1; done |
    grep -E '^(-A|:)' | grep -vE '^:(PREROUTING|INPUT|FORWARD|OUTPUT|POSTROUTING) |KUBE-|^-A POSTROUTING -s 10\\.244\\.'`,
  // node/init.sh has noted the values of the boot. Those of IPVS are compared with a new network namespace.
  sysctls: `busybox sysctl net.ipv4 net.ipv6 2>/dev/null | grep -E '\\.(vs|conf\\.(all|default|eth0|lo))\\.' >/tmp/sysctls
    (cat /run/sysctls; unshare --net busybox sysctl net.ipv4.vs) | grep -vxFf - /tmp/sysctls`,
  processes: `grep -lE '^(keepalived|haproxy|node|MainThread|node-MainThread)$' /proc/[0-9]*/comm 2>/dev/null`,
};

async function listLeftovers(node: ClusterNode): Promise<string[]> {
  const found: string[] = [];
  for (const [what, command] of Object.entries(leftovers)) {
    // grep fails when it finds nothing. Any other failure prints a message, which counts as a leftover.
    const output = await node.run(`${command}\ntrue`);
    if (output !== '') found.push(`${what} on ${node.name}: ${output}`);
  }
  return found;
}

export async function assertNodesAreClean(cluster: Cluster): Promise<void> {
  await untilPasses('no pod of lvs-operator is left', async () => {
    const pods =
      'kubectl get pods --all-namespaces --selector=app.kubernetes.io/name=lvs-operator --output=name';
    return (await cluster.run(pods)) === '';
  });
  assert.deepEqual((await Promise.all(cluster.nodes.map(listLeftovers))).flat(), []);
}

export function uninstall(cluster: Cluster): Promise<void> {
  return uninstallBy(cluster, async () => {
    for (const command of readCommands('docs/guides/uninstall.md', 'helm uninstall'))
      await cluster.run(command);
  });
}

/** @param steps include `helm uninstall` */
export async function uninstallBy(cluster: Cluster, steps: () => Promise<void>): Promise<void> {
  // The negative control: the same search does find a director that serves.
  for (const found of await Promise.all(cluster.nodes.map(listLeftovers)))
    for (const what of ['IPVS services', 'packet rules', 'sysctls', 'processes'])
      assert.ok(
        found.some((line) => line.startsWith(what)),
        `${what} among ${found.join()}`,
      );

  await steps();
  await assertNodesAreClean(cluster);
  await assert.rejects(sampleShop(cluster, 'cluster'));
  const reason = `--output=jsonpath='{.status.conditions[?(@.type=="Ready")].reason}'`;
  assert.equal(await cluster.run(`kubectl get lvsvs/shop-checked ${reason}`), 'Uninstalled');
  assert.equal(await cluster.run('kubectl get services --output=jsonpath={..ingress}'), '');

  for (const command of readCommands('docs/guides/uninstall.md', 'kubectl get crds'))
    await cluster.run(command);
  await assertNoObjectIsLeft(cluster);
  await cluster.run('kubectl uncordon --selector=kubernetes.io/os=linux');
}

async function assertNoObjectIsLeft(cluster: Cluster): Promise<void> {
  const kinds = await cluster.run('kubectl api-resources --verbs=list --output=name');
  // Events expire by themselves.
  const lasting = kinds.split('\n').filter((kind) => kind !== '' && !kind.startsWith('events'));
  const names = await cluster.run(`kubectl get ${lasting.join()} --all-namespaces --output=name`);
  assert.deepEqual(names.match(/^.*lvs.*$/gm) ?? [], []);
}

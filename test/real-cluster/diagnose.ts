/** What explains a failed scenario: objects, events, logs, and the state of each node's kernel. */
import { readFileSync } from 'node:fs';
import type { Cluster } from './cluster.ts';

const kubectl = 'kubectl --request-timeout=30s';

const clientCommands = [
  `${kubectl} get nodes,pods --all-namespaces --output=wide`,
  `${kubectl} get services,lvs --all-namespaces`,
  `${kubectl} get lvsdir,lvsvs --all-namespaces --output=jsonpath='{range .items[*]}{.kind} {.metadata.name}{"\\n"}` +
    `{range .status.conditions[*]}  {.type}={.status} {.reason}: {.message}{"\\n"}{end}{end}'`,
  `${kubectl} get events --all-namespaces --sort-by=.lastTimestamp | tail -n 50`,
];

const nodeCommands = [
  'ip -brief address; ipvsadm -Ln',
  'iptables-save --counters',
  // Files, since `kubectl logs` has nothing of a container before its last restart, and needs a kubelet that works.
  'tail -n 25 /var/log/pods/lvs-*/*/*.log | cut -c -400',
  'tail -n 12 /var/log/*.log | cut -c -300',
];

export async function diagnose(cluster: Cluster): Promise<string> {
  const section = async (title: string, output: Promise<string>): Promise<string> =>
    `--- ${title}\n${await output.catch(String)}`;
  const sections = await Promise.all([
    ...clientCommands.map((command) =>
      section(command.replace(kubectl, 'kubectl').slice(0, 60), cluster.run(command)),
    ),
    ...cluster.nodes.flatMap((node) => [
      ...nodeCommands.map((command) => section(`${node.name}: ${command}`, node.run(command))),
      `--- ${node.name}: console\n${readFileSync(cluster.sandbox.logFile(node.name), 'utf8').slice(-1000)}`,
    ]),
  ]);
  return sections.join('\n');
}

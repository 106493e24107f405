/**
 * What the policy engines do to the packets of `addPods`, as seen with Calico 3.32 and kube-router 2.11. Both note their
 * verdicts in the packet mark, and put their jumps first again when another program has inserted one.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { LabHost } from './host.ts';

type Chains = Readonly<Record<string, readonly string[]>>;

const known = '-m conntrack --ctstate RELATED,ESTABLISHED';

/** @param admitted the match of an ingress policy; pods may send anything */
function judge(side: '-i' | '-o', bit: string, admitted = ''): readonly string[] {
  return [
    `${known} -j ACCEPT`,
    '-m conntrack --ctstate INVALID -j DROP',
    `-j MARK --set-xmark 0/${bit}`,
    `${admitted} -j MARK --or-mark ${bit}`,
    `-m mark ! --mark ${bit}/${bit} -j DROP`,
  ].map((rule) => `${side} veth-+ ${rule}`);
}

async function restore(host: LabHost, table: string, commands: readonly string[]): Promise<void> {
  const input = [`*${table}`, ...commands, 'COMMIT'].join('\n');
  await host.check(['sh', '-ec', 'for c in iptables ip6tables; do echo "$0" | $c-restore -wn; done', input]);
}

async function putFirst(host: LabHost, prefix: string, chains: Chains): Promise<void> {
  for (const [place, rules] of Object.entries(chains)) {
    const [table, chain] = place.split(' ');
    const own = prefix + chain;
    const commands = [`-N ${own}`, ...rules.map((rule) => `-A ${own} ${rule}`), `-I ${chain} -j ${own}`];
    await restore(host, table, commands);
  }
  // The director reacts to rules that deny packets with new jumps.
  await sleep(4000);
  // The chains with the policies are left alone, because kube-router would take minutes to come first again.
  const places = Object.keys(chains).filter((place) => !/^filter (?:FORWARD|OUTPUT)/.test(place));
  for (const [table, chain] of places.map((place) => place.split(' ')))
    await restore(
      host,
      table,
      ['-D', '-I'].map((verb) => `${verb} ${chain} -j ${prefix}${chain}`),
    );
}

/** No policy applies to what the node itself sends to its pods, which includes the packets of IPVS. */
export function imitateCalico(host: LabHost): Promise<void> {
  const clear = '-j MARK --set-xmark 0/0x1b0000';
  return putFirst(host, 'cali-', {
    'raw PREROUTING': [clear],
    'mangle PREROUTING': [`${known} -j ACCEPT`],
    'filter INPUT': [...judge('-i', '0x10000'), '-i veth-+ -j ACCEPT', clear],
    'filter FORWARD': [...judge('-i', '0x10000'), ...judge('-o', '0x10000')],
    'filter OUTPUT': ['-o veth-+ -j RETURN', clear],
  });
}

/** It judges the packets of IPVS in OUTPUT, before SNAT. @param admitted the match of an ingress policy */
export function imitateKubeRouter(host: LabHost, admitted: string): Promise<void> {
  const rules = [
    '-o veth-+ -m addrtype --src-type LOCAL -j ACCEPT',
    ...judge('-i', '0x20000'),
    ...judge('-o', '0x20000', admitted),
    '-m mark --mark 0x20000/0x20000 -j ACCEPT',
  ];
  return putFirst(host, 'KUBE-ROUTER-', {
    'filter INPUT': rules,
    'filter FORWARD': rules,
    'filter OUTPUT': rules,
  });
}

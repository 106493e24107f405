/** Loads the rules of a contender, and proves afterwards that the timed packets have passed them. */
import { writeFileSync } from 'node:fs';
import type { LabHost } from '../../test/lab/host.ts';
import { describeSetup, serverAddress, type Rules, type Setup } from './recording.ts';

export async function loadRules(host: LabHost, { iptables, nftables }: Rules): Promise<void> {
  await host.check(['iptables-restore'], { input: iptables });
  writeFileSync('/run/rules.nft', nftables);
  await host.check(['nft', '-f', '/run/rules.nft']);
}

/** From now on the server drops all packets, and counts those whose source and destination were translated. */
export async function countArrivals(server: LabHost, snatAddress: string): Promise<void> {
  const translated = `-s ${snatAddress} -d ${serverAddress} -p tcp --dport 80 ! --tcp-flags RST RST`;
  await server.check(['iptables-restore'], {
    input: `*raw\n-A PREROUTING ${translated} -j DROP\n-A PREROUTING -j DROP\nCOMMIT\n`,
  });
}

/** kube-proxy has no rule for a VIP beside a director, so a translated packet shows who has forwarded it. */
export async function checkPath(
  setup: Setup,
  { director, server }: Readonly<Record<'director' | 'server', LabHost>>,
  { sent, opened }: Readonly<Record<'sent' | 'opened', number>>,
): Promise<void> {
  const arrived = await server.check('iptables -t raw -nvxL PREROUTING 1'.split(' '));
  checkCount(setup, sent, 'arrived with DNAT and SNAT', Number.parseInt(arrived, 10));
  const counters = await director.check(['iptables-save', '-c']);
  const checkChain = (chain: string, expected: number): void => {
    const jumps = counters.matchAll(new RegExp(`^\\[(\\d+):.* -j ${chain}$`, 'gm'));
    checkCount(
      setup,
      expected,
      `passed ${chain}`,
      Math.max(0, ...Array.from(jumps, ([, packets]) => Number(packets))),
    );
  };
  if (setup.product !== undefined) {
    for (const chain of ['LVS-PASS', 'LVS-GUARD']) checkChain(chain, sent);
    // The director accepts known packets before kube-proxy's filter.
    if (setup.host === 'iptables') checkChain('KUBE-FIREWALL', opened);
  } else if (setup.host === 'iptables') checkChain('KUBE-FORWARD', sent);
  // These rules have no counters, but no packet can avoid a base chain.
  if (setup.host === 'nftables') await director.check(['nft', 'list chain ip kube-proxy nat-prerouting']);
}

export function checkCount(setup: Setup, sent: number, what: string, count: number): void {
  if (!(sent > 0 && count >= 0.99 * sent))
    throw new Error(
      `${describeSetup(setup)}, ${setup.services} services: only ${count} of ${sent} packets ${what}`,
    );
}

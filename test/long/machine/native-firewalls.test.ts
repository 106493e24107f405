import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { before, it } from 'node:test';
import { readStatus } from '../../kernel/director-eyes.ts';
import { banned, openTrackingSite } from '../../kernel/tracking-law.ts';
import type { LabHost } from '../../lab/host.ts';
import { until } from '../../support/until.ts';

/**
 * Firewalls as people write them for nftables. No rule of ours can accept a packet for them. These tests need conntrack
 * zones, which the lab's kernel lacks.
 */

const states = 'ct state vmap { established : accept, related : accept, invalid : drop }';
const port = 'meta l4proto { tcp, udp } th dport 80';
const ban = (match: string) => `ip saddr ${banned[0]} ${match} drop; ip6 saddr ${banned[1]} ${match} drop`;

function load(host: LabHost, policy: string, input: string, more = ''): Promise<string> {
  return host.check(['nft', '-f', '-'], {
    input: `table inet site\ndelete table inet site\ntable inet site {
  chain input { type filter hook input priority 0; policy ${policy}; ${states}; meta l4proto ipv6-icmp accept; ${input}; }
  chain forward { type filter hook forward priority 0; policy ${policy}; ${states}; reject; }
  ${more}\n}\n`,
  });
}

// A later load would block the director until the kernel has removed the namespaces of the earlier tests.
before(() => execFileSync('modprobe', ['nf_conntrack_netlink']));

for (const [name, policy, input] of [
  ['opens a port and rejects the rest', 'accept', `${ban('')}; ${port} accept; reject`],
  ['bans new connections', 'drop', `${ban('ct state new')}; ${port} ct state { new, untracked } accept`],
  ['admits only new connections', 'drop', `${ban('ct state new')}; ${port} ct state new accept`],
] as const)
  it(`every method works beside a firewall that ${name}`, async (test) => {
    const site = await openTrackingSite(test, ['nat', 'dr', 'tun', 'own']);
    await site.whileFrozen(async () => {
      await load(site.host, policy, input);
      assert.notDeepEqual(await site.listWrong(), [], 'negative control');
    });
    await site.assertLaw();
  });

it('a closed port is reported until it is open, and DR is not masqueraded', async (test) => {
  const site = await openTrackingSite(test, ['dr', 'own']);
  const untilReason = (wanted: string) =>
    until(wanted, async () => {
      await site.listWrong();
      return readStatus(site.director).conditions.some(
        ({ type, reason }) => type === 'PacketRulesApplied' && reason === wanted,
      );
    });
  await load(site.host, 'drop', 'reject');
  await untilReason('OtherFirewall');
  await load(
    site.host,
    'drop',
    `${ban('ct state new')}; ${port} accept`,
    'chain out { type nat hook postrouting priority 100; masquerade; }',
  );
  await site.assertLaw();
  await untilReason('Applied');
});

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { parseIpAddress } from '#base';
import { emptyPacketRules } from '#host-network';
import { NftablesServiceTable } from '../../../../src/kernel/host-network/own-tables/service-table.ts';
import type { BaseChain } from '../../../../src/kernel/host-network/netfilter/nftables-client.ts';

const rules = { ...emptyPacketRules, vips: [parseIpAddress('192.0.2.10')] };
const published: BaseChain = {
  family: 'inet',
  table: 'netavark',
  name: 'PREROUTING',
  priority: -100,
  ruleCount: 1,
  hasDropPolicy: false,
  canDnat: true,
};

/** The kernel here rejects every transaction. test/kernel has one that accepts them. */
const table: [scenario: string, chain: Partial<BaseChain>, backend: 'nft' | 'legacy', left: string[]][] = [
  ['a table that cannot be bypassed is named', {}, 'nft', ['inet netavark']],
  ['an empty chain does not enable conntrack', { ruleCount: 0 }, 'nft', []],
  ['a filter chain needs no bypass', { canDnat: false }, 'nft', []],
  ['nor does a family without VIPs', { family: 'ip6' }, 'nft', []],
  ['our iptables rules take care of their own backend', { family: 'ip', table: 'nat' }, 'nft', []],
  ['but not of the other', { family: 'ip', table: 'nat' }, 'legacy', ['ip nat']],
  ['nor of a native chain in that table', { family: 'ip', table: 'nat', name: 'pre' }, 'nft', ['ip nat']],
];
for (const [scenario, chain, backend, left] of table) {
  it(scenario, () => {
    const chains = [{ ...published, ...chain }];
    let commits = 0;
    const bypass = new NftablesServiceTable({
      listBaseChains: () => chains,
      countSetEdits: () => 0,
      commit: () => {
        commits++;
      },
    });
    for (let check = 0; check < 3; check++) assert.deepEqual(bypass.apply(rules, { backend }), left);
    assert.equal(commits, 2 * left.length, 'one attempt, and one trial of the part');
  });
}

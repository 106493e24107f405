import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseBackend } from '../../../../src/kernel/host-network/netfilter/backend-choice.ts';

const use = (signs: string) => ({
  hasRules: /rule|firewall|ours/.test(signs),
  hasOurs: signs.includes('ours'),
  hasHint: signs.includes('hint'),
  isClosing: signs.includes('firewall'),
});

// The columns are what legacy has, what nft has, and the choice where `iptables` is nft and where it is legacy.
for (const [legacy, nft, ...expected] of [
  ['', '', 'nft', 'legacy'],
  ['rule', '', 'legacy', 'legacy'],
  ['', 'rule', 'nft', 'nft'],
  ['rule', 'firewall', 'nft', 'nft'],
  ['rule', 'rule', 'nft', 'nft'],
  ['hint', 'firewall', 'legacy', 'legacy'],
  ['rule', 'hint', 'nft', 'nft'],
  ['hint', 'hint, rule', 'nft', 'nft'],
  ['ours', 'hint, firewall', 'legacy', 'legacy'],
  ['hint, firewall', 'ours', 'nft', 'nft'],
  ['ours', 'ours', 'nft', 'legacy'],
  // 0.6.0 has served these from legacy.
  ['firewall', 'rule', 'legacy', 'legacy'],
  ['firewall', 'hint, rule', 'legacy', 'legacy'],
  ['firewall', 'firewall', 'legacy', 'legacy'],
])
  test(`legacy has "${legacy}", and nft "${nft}"`, () => {
    const read = (backend) => use(backend === 'nft' ? nft : legacy);
    assert.deepEqual([chooseBackend('nft', read), chooseBackend('legacy', read)], expected);
  });

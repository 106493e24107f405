import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  chooseBackend,
  readBackendUse,
} from '../../../../src/kernel/host-network/netfilter/backend-choice.ts';

/** What `iptables-save` prints for each sign, by table. A `wall` is a firewall that denies by default. */
const signs = {
  none: {},
  stray: { filter: ':f2b-sshd -\n-A INPUT -p tcp -m tcp --dport 22 -j f2b-sshd\n-A f2b-sshd -j RETURN' },
  dnat: {
    nat: `:DOCKER -
-A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER
-A DOCKER -p tcp -m tcp --dport 80 -j DNAT --to-destination 172.17.0.2:80`,
  },
  wall: { filter: ':INPUT DROP\n-A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT' },
  forward: { filter: '-A FORWARD -j REJECT --reject-with icmp-host-prohibited' },
  hint: { mangle: ':KUBE-IPTABLES-HINT -' },
  ours: { filter: ':LVS-GUARD -\n-A INPUT -j LVS-GUARD' },
};

function use(mix: string) {
  const IPv4 = ['filter', 'mangle', 'nat']
    .map((table) =>
      [`*${table}`, ...mix.split('+').flatMap((sign) => signs[sign][table] ?? []), 'COMMIT\n'].join('\n'),
    )
    .join('');
  return readBackendUse({ save: () => ({ IPv4, IPv6: '' }), runNow: (texts) => texts }, 'nft');
}

/**
 * By the backend of the command `iptables`. A row is what legacy has, and a column what nft has. Each cell has the choices
 * of 0.6.0, of 0.7.0 and of this build: L is legacy, and N is nft.
 */
const choices = {
  nft: `
               none stray dnat wall wall+dnat hint hint+stray hint+dnat hint+wall ours ours+wall
    none       NNN  NNN   NNN  NNN  NNN       NNN  NNN        NNN       NNN       NNN  NNN
    stray      LLL  LNN   LNN  LNN  LNN       LNN  LNN        LNN       LNN       NNN  NNN
    dnat       LLL  LNL   LNN  LNN  LNN       LNN  LNN        LNN       LNN       NNN  NNN
    wall       LLL  LLL   LLL  LLL  LLL       LLL  LLL        LLL       LNN       NNN  NNN
    wall+dnat  LLL  LLL   LLL  LLL  LLL       LLL  LLL        LLL       LNN       NNN  NNN
    hint       NLL  NLL   NLL  NLL  NLL       NNN  NNN        NNN       NNN       NNN  NNN
    hint+stray LLL  LLL   LLL  LLL  LLL       LLL  LNN        LNN       LNN       NNN  NNN
    hint+dnat  LLL  LLL   LLL  LLL  LLL       LLL  LNL        LNN       LNN       NNN  NNN
    hint+wall  LLL  LLL   LLL  LLL  LLL       LLL  LLL        LLL       LLL       NNN  NNN
    ours       LLL  LLL   LLL  LLL  LLL       LLL  LLL        LLL       LLL       NNN  NNN
    ours+wall  LLL  LLL   LLL  LLL  LLL       LLL  LLL        LLL       LLL       NNN  NNN`,
  legacy: `
               none stray dnat wall wall+dnat hint hint+stray hint+dnat hint+wall ours ours+wall
    none       LLL  LNL   LNN  LNN  LNN       LNN  LNN        LNN       LNN       LNN  LNN
    stray      LLL  LNL   LNN  LNN  LNN       LNN  LNN        LNN       LNN       LNN  LNN
    dnat       LLL  LNL   LNL  LNN  LNN       LNN  LNN        LNN       LNN       LNN  LNN
    wall       LLL  LLL   LLL  LLL  LLL       LLL  LLL        LLL       LNN       LNN  LNN
    wall+dnat  LLL  LLL   LLL  LLL  LLL       LLL  LLL        LLL       LNN       LNN  LNN
    hint       LLL  LLL   LLL  LLL  LLL       LLL  LNL        LNN       LNN       LNN  LNN
    hint+stray LLL  LLL   LLL  LLL  LLL       LLL  LNL        LNN       LNN       LNN  LNN
    hint+dnat  LLL  LLL   LLL  LLL  LLL       LLL  LNL        LNL       LNN       LNN  LNN
    hint+wall  LLL  LLL   LLL  LLL  LLL       LLL  LLL        LLL       LLL       LNN  LNN
    ours       LLL  LLL   LLL  LLL  LLL       LLL  LLL        LLL       LLL       LLL  LLL
    ours+wall  LLL  LLL   LLL  LLL  LLL       LLL  LLL        LLL       LLL       LLL  LLL`,
};

for (const [host, table] of Object.entries(choices)) {
  const [columns, ...rows] = table
    .trim()
    .split('\n')
    .map((line) => line.trim().split(/ +/));
  for (const [legacy, ...cells] of rows)
    test(`iptables is ${host}, and legacy has ${legacy}`, () => {
      for (const [index, nft] of columns.entries()) {
        const [of060, of070, ours] = cells[index];
        const chosen = chooseBackend(host, (backend) => use(backend === 'nft' ? nft : legacy));
        assert.equal(chosen[0].toUpperCase(), ours, `nft has ${nft}`);
        assert.ok([of060, of070].includes(ours), `no release chooses so if nft has ${nft}`);
      }
    });
}

test('a catch-all in FORWARD outweighs DNAT and stray rules, but not a firewall or the hint', () => {
  for (const host of ['nft', 'legacy'])
    for (const [legacy, nft, expected] of [
      ['none', 'forward', 'nft'],
      ['dnat', 'forward', 'nft'],
      ['forward', 'dnat', 'legacy'],
      ['forward', 'wall', 'nft'],
      ['wall', 'forward+hint', 'legacy'],
      ['hint', 'forward', 'legacy'],
    ])
      assert.equal(
        chooseBackend(host, (backend) => use(backend === 'nft' ? nft : legacy)),
        expected,
        `${legacy}, ${nft}`,
      );
});

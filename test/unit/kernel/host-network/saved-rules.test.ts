import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { normalizePacketRules, renderRuleTables } from '#host-network/pure';
import {
  formatRestore,
  isSameRuleTables,
  parseSavedRules,
} from '../../../../src/kernel/host-network/rules/saved-rules.ts';
import { FakeIptables } from '../../../fakes/fake-iptables.ts';
import { arbitraryPacketRules } from './arbitrary-packet-rules.ts';

/** What another program keeps beside us, with quirks that a careless parser trips over. */
function addForeignRules(fake: FakeIptables): void {
  fake
    .chain('filter', 'INPUT')
    .push('-i lo -j ACCEPT', '-p tcp -m comment --comment "-j LVS-GUARD says a comment" -j KUBE-FW');
  fake.chain('filter', 'KUBE-FW').push('-j RETURN');
  fake.chain('filter', 'LVS-GUARDIAN').push('-j DROP');
  fake.chain('nat', 'POSTROUTING').push('-s 10.0.0.0/8 ! -o docker0 -j MASQUERADE');
  fake.chain('security', 'LVS-GUARD').push('-j CONNSECMARK --save');
}

function foreignLines(fake: FakeIptables): string[] {
  return fake
    .save()
    .split('\n')
    .filter(
      (line) =>
        !/(?:^:|^-A |-[jg] )LVS-(?:ANSWER|AWAY|ENTER|EVADE|FTP|GUARD|HOLD|JUDGE|KEEP|MARK|MSS|MUTE|NOTRACK|OPEN|OWN|PASS|PEERS|PROBES|REPLY|SENT|SNAT|STRAY|TELL)(?:-\d+)?(?: |$)/.test(
          line,
        ),
    );
}

test('saved rules: from any state to any other in one restore, foreign rules bit-equal', async () => {
  await fc.assert(
    fc.property(arbitraryPacketRules, arbitraryPacketRules, (before, after) => {
      const fake = new FakeIptables();
      for (const table of ['filter', 'mangle', 'nat', 'raw']) fake.addTable(table);
      addForeignRules(fake);
      const foreign = foreignLines(fake);
      for (const rules of [before, after]) {
        const desired = renderRuleTables(rules, 'IPv4');
        const input = formatRestore(desired, parseSavedRules(fake.save()));
        if (input !== undefined) assert.equal(fake.restore(input), undefined, input);
        assert.ok(isSameRuleTables(parseSavedRules(fake.save()), desired));
        assert.equal(
          formatRestore(desired, parseSavedRules(fake.save())),
          undefined,
          'a second time is nothing to do',
        );
        assert.deepEqual(foreignLines(fake), foreign);
      }
    }),
    { numRuns: 60 },
  );
});

const rules = {
  vips: [],
  claims: [{ vip: '192.0.2.1', protocol: 'TCP', port: 80, endPort: 80, sourceRanges: [], mark: undefined }],
  sourceNat: [],
  mssClamps: [],
} as unknown as Parameters<typeof renderRuleTables>[0];

const handEdits: readonly { scenario: string; edit: (fake: FakeIptables) => void }[] = [
  {
    scenario: 'iptables -F: all rules of all chains are gone',
    edit: (fake) => fake.addTable('filter').forEach((list) => list.splice(0)),
  },
  {
    scenario: 'iptables -F INPUT: only the jump is gone',
    edit: (fake) => fake.chain('filter', 'INPUT').splice(0),
  },
  { scenario: 'the jump exists twice', edit: (fake) => fake.chain('filter', 'INPUT').push('-j LVS-GUARD') },
  {
    scenario: 'a jump from a chain where none belongs',
    edit: (fake) => fake.chain('filter', 'FORWARD').push('-j LVS-GUARD'),
  },
  {
    scenario: 'a foreign rule in our chain',
    edit: (fake) => fake.chain('filter', 'LVS-GUARD').unshift('-j ACCEPT'),
  },
  {
    scenario: 'a chain of ours that no rule needs',
    edit: (fake) => fake.chain('filter', 'LVS-GUARD-99').push('-j DROP'),
  },
  {
    scenario: 'a stale chain that something still jumps to',
    edit: (fake) => {
      fake.chain('filter', 'LVS-GUARD-99');
      fake.chain('filter', 'OUTPUT').push('-p udp -j LVS-GUARD-99');
    },
  },
];

for (const { scenario, edit } of handEdits) {
  test(`saved rules: repaired after a hand edit: ${scenario}`, () => {
    const fake = new FakeIptables();
    const desired = renderRuleTables(rules, 'IPv4');
    fake.restore(formatRestore(desired, parseSavedRules('')) ?? '');
    edit(fake);
    const input = formatRestore(desired, parseSavedRules(fake.save()));
    assert.notEqual(input, undefined, 'the edit is noticed');
    assert.equal(fake.restore(input ?? ''), undefined);
    assert.ok(isSameRuleTables(parseSavedRules(fake.save()), desired));
  });
}

test('saved rules: a missing jump is put first, a jump that others pushed down stays', () => {
  const fake = new FakeIptables();
  addForeignRules(fake);
  const desired = renderRuleTables(rules, 'IPv4');
  fake.restore(formatRestore(desired, parseSavedRules(fake.save())) ?? '');
  assert.equal(fake.chain('filter', 'INPUT')[0], '-j LVS-GUARD');
  fake.chain('filter', 'INPUT').unshift('-j cali-INPUT');
  assert.equal(formatRestore(desired, parseSavedRules(fake.save())), undefined);
});

test('saved rules: what accepts comes after the rules of others, and before the one that denies the rest', () => {
  const fake = new FakeIptables();
  fake
    .chain('filter', 'INPUT')
    .push('-s 203.0.113.9/32 -j DROP', '-p tcp -m tcp --dport 22 -j ACCEPT', '-j DROP');
  const desired = renderRuleTables({ ...rules, acceptIn: ['IPv4 INPUT'] }, 'IPv4');
  fake.restore(formatRestore(desired, parseSavedRules(fake.save())) ?? '');
  assert.deepEqual(fake.chain('filter', 'INPUT'), [
    '-j LVS-GUARD',
    '-s 203.0.113.9/32 -j DROP',
    '-p tcp -m tcp --dport 22 -j ACCEPT',
    '-m conntrack --ctstate ESTABLISHED --ctdir REPLY -j LVS-REPLY',
    '-j LVS-OPEN',
    '-j DROP',
  ]);
  assert.equal(formatRestore(desired, parseSavedRules(fake.save())), undefined);
});

test('saved rules: packet counters in front of rules are skipped', () => {
  const tables = parseSavedRules(
    '*filter\n:LVS-GUARD - [1:60]\n[5:300] -A LVS-GUARD -p icmp -j RETURN\nCOMMIT\n',
  );
  assert.deepEqual(tables.get('filter')?.chains.get('LVS-GUARD'), ['-p icmp -j RETURN']);
});

test('saved rules: a jump behind the address translation of others moves before it, and before nothing else', () => {
  const evading = normalizePacketRules({
    ...rules,
    acceptIn: ['IPv4 PREROUTING'],
    uplinks: ['eth0'],
    tracked: rules.claims,
  });
  const desired = renderRuleTables(evading, 'IPv4');
  const fake = new FakeIptables();
  for (const table of ['filter', 'nat', 'raw']) fake.addTable(table);
  fake.chain('nat', 'KUBE-SERVICES').push('-p tcp -j DNAT --to-destination 10.0.0.1:80');
  fake.chain('nat', 'CALICO').push('-p tcp -j RETURN');
  const apply = (): string | undefined => {
    const input = formatRestore(desired, parseSavedRules(fake.save()));
    if (input !== undefined) assert.equal(fake.restore(input), undefined, input);
    return input;
  };
  apply();
  const own = '-i eth0 -j LVS-KEEP';
  fake.chain('nat', 'PREROUTING').unshift('-j CALICO');
  assert.equal(apply(), undefined);
  fake.chain('nat', 'PREROUTING').unshift('-j KUBE-SERVICES');
  assert.notEqual(apply(), undefined);
  assert.deepEqual(fake.chain('nat', 'PREROUTING'), [own, '-j KUBE-SERVICES', '-j CALICO']);
});

test('saved rules: the next address of a pool rewrites only the chains that lead to it', () => {
  const render = (count) => {
    const claims = Array.from({ length: count }, (_, index) => ({
      ...rules.claims[0],
      vip: `198.18.${index >> 8}.${index & 255}`,
    }));
    return renderRuleTables(normalizePacketRules({ ...rules, claims, sourceNat: claims }), 'IPv4');
  };
  const fake = new FakeIptables();
  const whole = formatRestore(render(1000), parseSavedRules(''));
  fake.restore(whole);
  const input = formatRestore(render(1001), parseSavedRules(fake.save()));
  assert.ok(input.match(/^:/gm).length <= 3, input);
  assert.equal(fake.restore(input), undefined);
  assert.ok(isSameRuleTables(parseSavedRules(fake.save()), render(1001)));
});

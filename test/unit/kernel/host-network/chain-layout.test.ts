import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { parseIpAddress } from '#base';
import {
  editPacketRules,
  emptyPacketRules,
  normalizePacketRules,
  readRuleTables,
  renderRuleTables,
  splitByAddress,
  type PacketRules,
} from '#host-network';
import { ChainLayout } from '../../../../src/kernel/host-network/rules/chain-layout.ts';
import { readPortRule, splitByPort } from '../../../../src/kernel/host-network/rules/port-tree.ts';
import { addressTrees, guardTree } from '../../../../src/kernel/host-network/rules/rule-tables.ts';
import {
  formatRestore,
  formatStagedRestores,
  isSameRuleTables,
  parseSavedRules,
} from '../../../../src/kernel/host-network/rules/saved-rules.ts';
import { hostChainNames } from '../../../../src/kernel/host-network/types.ts';
import { FakeIptables } from '../../../fakes/fake-iptables.ts';
import { arbitraryPacketRules } from './arbitrary-packet-rules.ts';
import { range, rulesOnNode, vipOf } from './many-rules.ts';

function withEveryTree(rules: PacketRules, hasTunnel = false): PacketRules {
  const { claims } = rules;
  return {
    ...rules,
    claims: claims.map((claim) => ({ ...claim, mark: 0x40000001 })),
    sourceNat: claims,
    servedHere: claims,
    ftp: claims,
    remotePorts: claims.map(({ vip, protocol, port, endPort }) => ({ vip, protocol, port, endPort })),
    // Other ports, because a port has only one of the two relays.
    routed: claims.map((claim) => ({ ...claim, port: claim.port + 1, endPort: claim.endPort + 1 })),
    ring: {
      devices: ['eth0'],
      members: [],
      idleSeconds: 900,
      finSeconds: 120,
      isJoining: false,
      record: 'Ipsets',
      hasTunnel,
      copies: [],
    },
    sourceVips: claims.map(({ vip }) => vip),
    mssClamps: claims.map((claim) => ({ ...claim, mss: 1400 })),
    acceptIn: [...rules.acceptIn, 'IPv4 OUTPUT'],
    passing: { device: 'eth0', directors: ['02:00:5e:10:00:0a'] },
  };
}

/** They form no block. */
const scattered = (count: number) => range(count).filter((index) => index % 4 !== 3);

describe('the layout of chains', () => {
  it('after any history, the kernel has what a new director would write', async () => {
    const services = fc.uniqueArray(fc.oneof(fc.nat(20), fc.nat(80), fc.nat(65_535)), {
      maxLength: 40,
      size: 'max',
    });
    // Prefixes of one list share most of their trees.
    const growing = fc
      .tuple(services, fc.array(fc.nat(40)))
      .map(([all, sizes]) => sizes.map((size) => rulesOnNode(all.slice(0, size))));
    await fc.assert(
      fc.property(fc.oneof(growing, fc.array(arbitraryPacketRules, { maxLength: 4 })), (history) => {
        const [layout, kernel] = [new ChainLayout('IPv4'), new FakeIptables()];
        for (const rules of [...history, emptyPacketRules]) {
          layout.update(rules, true);
          const { want, have } = layout.compare(parseSavedRules(kernel.save()));
          assert.equal(kernel.restore(formatRestore(want, have) ?? ''), undefined);
          assert.ok(isSameRuleTables(parseSavedRules(kernel.save()), renderRuleTables(rules, 'IPv4', true)));
        }
      }),
      { numRuns: 20 },
    );
  });

  it('one rule serves a block of VIPs, which splits and joins as they differ or leave', () => {
    const [layout, kernel] = [new ChainLayout('IPv4'), new FakeIptables()];
    const alike = rulesOnNode(range(200));
    const claims = alike.claims.with(100, { ...alike.claims[100], port: 22, endPort: 22 });
    const history = [alike, { ...alike, claims }, alike, rulesOnNode(range(200).toSpliced(100, 1)), alike];
    const own = history.map((rules) => {
      layout.update(rules, true);
      const { want, have } = layout.compare(parseSavedRules(kernel.save()));
      assert.equal(kernel.restore(formatRestore(want, have)), undefined);
      const tables = parseSavedRules(kernel.save());
      assert.ok(isSameRuleTables(tables, renderRuleTables(rules, 'IPv4', true)));
      assert.deepEqual(readRuleTables({ IPv4: tables, IPv6: new Map() }), normalizePacketRules(rules));
      return [100, 101].map((index) => kernel.save().includes(`-d ${vipOf(index)}/32 -g LVS-GUARD`)).join();
    });
    assert.deepEqual(own, ['false,false', 'true,true', 'false,false', 'false,true', 'false,false']);
  });

  it('a new VIP renders one address, and writes no more lines among 1,000 than among 100', (context) => {
    const leaf = context.mock.method(guardTree, 'renderAddress');
    const [few, many] = [100, 1000].map((count) => {
      const layout = new ChainLayout('IPv4');
      let rules = withEveryTree(rulesOnNode(scattered(count)));
      layout.update(rules, true);
      // One fills a gap, and the other gives each tree a new root.
      return [3, 60_000].map((added) => {
        const before = layout.tables;
        layout.compare(before);
        leaf.mock.resetCalls();
        const part = withEveryTree(rulesOnNode([added]));
        rules = editPacketRules(rules, part, splitByAddress(part));
        layout.update(rules, true);
        assert.equal(leaf.mock.callCount(), 2, 'the VIP and the network of its servers');
        const { want, have } = layout.compare(before);
        assert.ok(want.get('filter').chains.size < 40);
        return formatRestore(want, have).split('\n').length;
      });
    });
    assert.equal(many[0], few[0]);
    // A root lists two to eight prefixes.
    assert.ok(many[1] <= few[1] + 8 && many[1] < 12 * addressTrees.length, `${few} and ${many}`);
  });

  it('many chains are created and deleted in stages that no packet notices', () => {
    const [before, after] = [1, 450].map((count) => renderRuleTables(rulesOnNode(scattered(count)), 'IPv4'));
    const kernel = new FakeIptables();
    kernel.restore(formatRestore(before, new Map()));
    const inputs = formatStagedRestores(after, before);
    assert.ok(inputs.length > 2);
    assert.doesNotMatch(inputs.slice(0, -1).join(''), /^(?::|-. )(?!LVS-\w+-\d{16})/m);
    for (const input of inputs) assert.equal(kernel.restore(input), undefined);
    assert.ok(isSameRuleTables(parseSavedRules(kernel.save()), after));
    for (const input of formatStagedRestores(new Map(), after))
      assert.equal(kernel.restore(input), undefined);
    assert.doesNotMatch(kernel.save(), /LVS-/);
  });

  const one = rulesOnNode([0]);
  const onPorts = <Span>(span: Span) =>
    range(1000).map((index) => ({ ...span, port: 2 * index + 1, endPort: 2 * index + 1 }));
  const claims = onPorts(one.claims[0]);
  for (const [what, rules] of [
    ['1,000 VIPs and networks of servers', rulesOnNode(range(1000))],
    [
      '1,000 services on one VIP',
      { ...one, claims, tracked: claims, acceptedFirst: claims, answers: onPorts(one.answers[0]) },
    ],
  ] as const) {
    it(`no chain is long with ${what}`, () => {
      const all = withEveryTree(rules);
      const tables = renderRuleTables(all, 'IPv4', true);
      for (const { table, root } of addressTrees) assert.ok(tables.get(table).chains.has(root), root);
      for (const [name, { length }] of [...tables.values()].flatMap(({ chains }) => [...chains]))
        assert.ok(length <= 34 && name.length <= 28, `${name} has ${length} rules`);
      assert.deepEqual(readRuleTables({ IPv4: tables, IPv6: new Map() }), normalizePacketRules(all));
    });
  }

  const pools = ['10.0.0.1', '192.0.2.1', '198.51.100.1', '198.19.0.1'];
  const comb = range(24).map(
    (index) =>
      `2001:db8${'1'
        .padStart(index + 1, '0')
        .padEnd(24, '0')
        .replaceAll(/..../g, ':$&')}`,
  );
  for (const [what, family, vips] of [
    ['VIPs of five pools', 'IPv4', [...range(80).map(vipOf), vipOf(600), ...pools]],
    ['addresses that each differ in another digit', 'IPv6', comb.toReversed()],
  ] as const) {
    it(`nf_tables can nest the chains for ${what}, while they come and go`, () => {
      const [layout, kernel] = [new ChainLayout(family), new FakeIptables()];
      const spans = vips.map((vip) => ({ ...one.claims[0], vip: parseIpAddress(vip), sourceRanges: [] }));
      const acceptIn = hostChainNames.map((name) => `${family} ${name}` as const);
      for (const count of [-4, -3, -1, vips.length, -2, 9]) {
        const some = [...onPorts(spans[0]), ...spans.slice(0, count)];
        const rules = { ...withEveryTree({ ...one, claims: some, acceptedFirst: some }, true), acceptIn };
        layout.update(rules, true);
        const { want, have } = layout.compare(parseSavedRules(kernel.save()));
        assert.equal(kernel.restore(formatRestore(want, have)), undefined);
        const tables = parseSavedRules(kernel.save());
        assert.ok(isSameRuleTables(tables, renderRuleTables(rules, family, true)));
        for (const { chains, jumps } of tables.values()) {
          let level = jumps.map(({ rule }) => rule);
          for (let depth = 0; depth <= 15; depth++)
            level = [...new Set(level.map((rule) => rule.split(' ').at(-1)))].flatMap(
              (name) => chains.get(name) ?? [],
            );
          assert.deepEqual(level, []);
        }
      }
    });
  }

  it('the packets of clients pass no rule for each of 50 directors', () => {
    const directors = range(50).map((index) => `02:00:5e:10:00:${10 + index}`);
    const peers = range(50).map((index) => parseIpAddress(`192.0.2.${index + 1}`));
    const rules = { ...withEveryTree(one), peers, passing: { device: 'eth0', directors } };
    const tables = renderRuleTables(rules, 'IPv4');
    for (const name of ['LVS-PEERS', 'LVS-TELL'])
      assert.equal(tables.get('filter').chains.get(name).length, 2);
    assert.equal(
      tables
        .get('mangle')
        .chains.get('LVS-JUDGE')
        .findIndex((rule) => rule.endsWith('RETURN')),
      3,
    );
    assert.deepEqual(readRuleTables({ IPv4: tables, IPv6: new Map() }), normalizePacketRules(rules));
  });

  it('a list that is split by port gives each packet the same rules in the same order', async () => {
    const ports = fc
      .array(fc.tuple(fc.nat(90), fc.nat(9)), { minLength: 1, maxLength: 3 })
      .map((list) => list.map(([port, more]) => `${port}:${port + more}`));
    const match = fc.option(
      fc
        .tuple(fc.constantFrom('tcp', 'udp'), ports)
        .map(([name, list]) => `-p ${name} -m multiport --dports ${list} `),
      { nil: '' },
    );
    await fc.assert(
      fc.property(fc.array(match, { minLength: 30, maxLength: 150 }), (matches) => {
        const all = matches.map((each, index) => `${each}-j TARGET${index}`);
        const { rules, chains } = splitByPort(guardTree, vipOf(0), all);
        const walk = (list: readonly string[], port: number): readonly string[] => {
          const matching = list
            .map(readPortRule)
            .filter(
              (rule) =>
                rule.protocol === undefined ||
                (rule.protocol === 'tcp' &&
                  rule.ports.some((span) => span.port <= port && port <= span.endPort)),
            )
            .map(({ rule }) => rule);
          const next = chains.get(matching[0]?.split(' -g ')[1]);
          return next === undefined ? matching : walk(next, port);
        };
        for (const port of range(101)) assert.deepEqual(walk(rules, port), walk(all, port));
      }),
      { numRuns: 20 },
    );
  });
});

it("source ranges hold on the UDP ports that are open for the host's own clients", () => {
  const claims = [{ ...rulesOnNode([0]).claims[0], protocol: 'UDP', port: 51820, endPort: 51820 }];
  const { chains } = renderRuleTables({ ...emptyPacketRules, claims }, 'IPv4').get('filter');
  assert.deepEqual(chains.get('LVS-GUARD-1').slice(0, 3), [
    '-s 192.0.2.0/24 -p udp -m multiport --dports 51820 -j RETURN',
    '-p udp -m multiport --dports 51820 -j REJECT --reject-with icmp-port-unreachable',
    '-p udp -m udp -m multiport --dports 32768:60999 -j RETURN',
  ]);
});

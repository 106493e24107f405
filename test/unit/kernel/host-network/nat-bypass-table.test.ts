import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ipToBytes, parseIpAddress } from '#base';
import { emptyPacketRules, type PacketRules } from '#host-network';
import { NftablesServiceTable } from '../../../../src/kernel/host-network/own-tables/service-table.ts';
import type { BaseChain } from '../../../../src/kernel/host-network/netfilter/nftables-client.ts';
import { MessageWriter, type NetlinkRequest } from '#netlink';
import { readAttributes } from '../../../fakes/wire.ts';

const vips = ['192.0.2.10', '192.0.2.11', '2001:db8::10'].map(parseIpAddress);
const [own, other, six] = vips;
const claims = vips.map((vip) => ({ vip, protocol: 'TCP', port: 80, endPort: 80, sourceRanges: [] }));
const [DELTABLE, NEWCHAIN, NEWRULE, NEWSETELEM] = [2, 3, 6, 12];
const podman: BaseChain = {
  family: 'inet',
  table: 'netavark',
  name: 'PREROUTING',
  priority: -100,
  ruleCount: 1,
  hasDropPolicy: false,
  canDnat: true,
};

/** An nftables that keeps the messages that built our tables. It rejects edits. */
class Nftables {
  readonly bypass = new NftablesServiceTable(this);
  foreign = [podman];
  messages: { family: string; type: number; chain: string; bytes: Buffer }[] = [];
  commits = 0;
  readonly #setEdits = { ip: 0, ip6: 0 };

  commit(requests: readonly NetlinkRequest[]): boolean {
    if (!requests.some(({ type }) => (type & 0xff) === DELTABLE)) return false;
    this.commits++;
    for (const request of requests) {
      const writer = new MessageWriter();
      request.encode?.(writer);
      const bytes = Buffer.from(writer.bytes);
      const [family, type] = [bytes[0] === 2 ? 'ip' : 'ip6', request.type & 0xff];
      const chain = String(readAttributes(bytes.subarray(4)).get(type === NEWCHAIN ? 3 : 2)).slice(0, -1);
      if (type === DELTABLE) this.messages = this.messages.filter((one) => one.family !== family);
      else this.messages.push({ family, type, chain, bytes });
      if (type === DELTABLE) this.#setEdits[family]++;
    }
    return true;
  }

  countRuleEdits(family: string): number {
    return this.#list(NEWRULE, family).length;
  }

  countSetEdits(family: string): number {
    return this.#setEdits[family];
  }

  listBaseChains(): readonly BaseChain[] {
    const ours = this.messages
      .filter(({ type }) => type === NEWCHAIN)
      .map(({ family, chain }) => ({
        ...podman,
        family,
        table: 'lvs-operator',
        name: chain,
        priority: -199,
        ruleCount: this.#list(NEWRULE, family).filter((rule) => rule.chain === chain).length,
      }));
    return [...this.foreign, ...ours];
  }

  apply(more: Partial<PacketRules> = {}): readonly string[] {
    return this.bypass.apply({ ...emptyPacketRules, vips, claims, ...more }, { backend: 'nft' });
  }

  /** The VIPs that are bypassed as a whole or by port, and the interfaces that the rules name. */
  read(family = 'ip') {
    const has = (type: number, part: Uint8Array | string, within = 'clients') =>
      this.#list(type, family).some(({ chain, bytes }) => chain === within && bytes.includes(part));
    return {
      whole: vips.filter((vip) => has(NEWSETELEM, ipToBytes(vip), 'vips')),
      byPort: vips.filter((vip) => has(NEWSETELEM, ipToBytes(vip), 'ports')),
      uplinks: ['eth0', 'eth1'].filter((name) => has(NEWRULE, name)),
    };
  }

  #list(type: number, family: string) {
    return this.messages.filter((one) => one.type === type && one.family === family);
  }
}

describe('the table that bypasses foreign DNAT', () => {
  const uplinks = ['eth0', 'eth1'];
  const table: [what: string, rules: Partial<PacketRules>, ipv4: object][] = [
    ['takes the VIPs of its family', {}, { whole: [own, other] }],
    ['leaves out an address that another program uses too', { sharedVips: [other] }, { whole: [own] }],
    ['takes only the claimed ports of an open VIP', { openVips: [other] }, { whole: [own], byPort: [other] }],
    ['exists for open VIPs alone', { openVips: [own, other] }, { byPort: [own, other] }],
    [
      'leaves local pods to kube-proxy, in its family only',
      { acceptIn: ['IPv4 PREROUTING'], uplinks, openVips: [other] },
      { whole: [own], byPort: [other], uplinks },
    ],
  ];
  for (const [what, rules, ipv4] of table)
    it(what, () => {
      const nftables = new Nftables();
      const nothing = { whole: [], byPort: [], uplinks: [] };
      assert.deepEqual([nftables.apply(rules), nftables.apply(rules)], [[], []]);
      assert.deepEqual(nftables.read(), { ...nothing, ...ipv4 });
      assert.deepEqual(nftables.read('ip6'), { ...nothing, whole: [six] });
      assert.equal(nftables.commits, 2, 'one for each family');
    });

  it('is replaced if the kernel rejects an edit', () => {
    const nftables = new Nftables();
    nftables.apply();
    nftables.apply({ sharedVips: [own] });
    assert.deepEqual(nftables.read().whole, [other]);
  });

  it('is repaired after a flush', () => {
    const nftables = new Nftables();
    const rules = { ...emptyPacketRules, vips };
    nftables.bypass.apply(rules, { backend: 'nft' });
    const { messages } = nftables;
    nftables.messages = messages.filter(({ type }) => type !== NEWRULE);
    nftables.bypass.apply(rules, { backend: 'nft' });
    assert.deepEqual(nftables.messages, messages);
  });

  for (const [when, change] of Object.entries<(nftables: Nftables) => unknown>({
    'when every address is shared': (nftables) => nftables.apply({ sharedVips: vips }),
    'with the last foreign table': (nftables) => Object.assign(nftables, { foreign: [] }).apply(),
  }))
    it(`loses the bypass ${when}, and is removed on request`, () => {
      const nftables = new Nftables();
      nftables.apply();
      change(nftables);
      const chains = nftables.messages.filter(({ type }) => type === NEWCHAIN).map(({ chain }) => chain);
      assert.deepEqual(chains, ['spent-marks', 'spent-marks']);
      nftables.bypass.remove();
      assert.deepEqual(nftables.messages, []);
    });

  it('cannot come before a chain of the lowest priority, and names its table', () => {
    const nftables = new Nftables();
    nftables.foreign = [
      { ...podman, table: 'nat', priority: -199 },
      { ...podman, priority: -198 },
    ];
    assert.deepEqual(nftables.apply(), ['inet nat']);
  });

  it('is reconsidered when the VIPs change and the chains do not', () => {
    const chains = [podman];
    const bypass = new NftablesServiceTable({
      listBaseChains: () => chains,
      countSetEdits: () => 0,
      commit: () => false,
    });
    assert.deepEqual(bypass.apply(emptyPacketRules, { backend: 'nft' }), []);
    assert.deepEqual(bypass.apply({ ...emptyPacketRules, vips }, { backend: 'nft' }), ['inet netavark']);
  });
});

it('a set takes the work of LVS-KEEP and LVS-SNAT only where it decides alike', () => {
  const both = ['PREROUTING', 'POSTROUTING'];
  const list = (more: Partial<PacketRules>, foreign: BaseChain[] = [], leadingNatChains = both): string => {
    const nftables = new Nftables();
    nftables.foreign = foreign;
    const host = { acceptIn: ['IPv4 PREROUTING'], uplinks: ['eth0'] };
    const rules = { ...emptyPacketRules, ...host, claims, sourceNat: claims, ...more };
    nftables.bypass.apply(rules, { backend: 'nft', leadingNatChains });
    return nftables
      .listBaseChains()
      .flatMap(({ family, name }) => (family === 'ip' && name.startsWith('early-') ? name : []))
      .join();
  };
  assert.equal(list({}), 'early-keep,early-source-nat');
  assert.equal(list({}, [], ['PREROUTING']), 'early-keep');
  assert.equal(list({ sourceVips: [own] }), 'early-keep');
  assert.equal(list({}, [{ ...podman, canDnat: false, canMasquerade: true }]), 'early-keep');
  assert.equal(list({}, [], ['POSTROUTING']), 'early-source-nat');
  assert.equal(list({ sharedVips: [own] }), 'early-source-nat');
  assert.equal(list({ acceptIn: [] }), 'early-source-nat');
  assert.equal(list({}, [podman]), 'early-source-nat');
});

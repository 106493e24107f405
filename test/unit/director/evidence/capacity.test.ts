import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { findBusiestSourcePorts, findShortages } from '../../../../src/director/evidence/capacity.ts';
import { ServiceIndex } from '../../../../src/director/evidence/service-index.ts';
import { emptyPacketRules } from '#host-network';
import { procServiceName } from '#ipvs';

describe('shortages', () => {
  const roomy = {
    conntrack: { entries: 799, limit: 1000, drops: 0 },
    recommendedLimit: undefined,
    sourcePorts: { realServer: '198.51.100.11:80', share: 0.79 },
    connections: 32_768,
    hashBits: 12,
  };
  const cases = [
    [{}, undefined, /^$/],
    [{ conntrack: { entries: 800, limit: 0, drops: 0 } }, undefined, /^$/],
    [{ connections: 1_000_000, hashBits: 20 }, undefined, /^$/],
    [{ conntrack: { entries: 800, limit: 1000, drops: 0 } }, 'ConntrackNearlyFull', /its 1000 entries/],
    [{ recommendedLimit: 262_144 }, 'ConntrackLimitLow', /nf_conntrack_max to 262144/],
    [{ sourcePorts: { ...roomy.sourcePorts, share: 0.8 } }, 'SourcePortsLow', /to 198\.51\.100\.11:80/],
    [{ connections: 32_769 }, 'HashTableSmall', /4096 hash buckets.*conn_tab_bits=20/],
  ] as const;
  for (const [change, reason, message] of cases)
    it(`${JSON.stringify(change)}: ${reason ?? 'none'}`, () => {
      const found = findShortages({ ...roomy, ...change });
      assert.equal(found.map((one) => one.reason).join(), reason ?? '');
      assert.match(found[0]?.message ?? '', message);
    });
});

describe("SNAT's source ports", () => {
  const vips = ['192.0.2.150', '192.0.2.151', '192.0.2.152'];

  /** Three services have 16,128 connections each to one server. The first two use SNAT. */
  function shareOf(port: number, sourceVips: readonly string[]): number | undefined {
    const keys = vips.map((vip) => ({ kind: 'address', protocol: 'TCP', vip, port }));
    const claims = vips.map((vip) => ({ vip, protocol: 'TCP', port, endPort: port, sourceRanges: [] }));
    const index = new ServiceIndex({
      services: new Map(keys.map((key) => [key.vip, { key }])),
      allocations: { marks: {} },
      packetRules: { ...emptyPacketRules, claims, sourceNat: claims.slice(0, 2), sourceVips },
    });
    const connections = { active: 16_000, inactive: 128 };
    const servers = new Map([['198.51.100.11:80', { config: { forwarding: 'NAT' }, connections }]]);
    const counts = new Map(keys.map((key) => [procServiceName(key), connections]));
    return findBusiestSourcePorts(index, counts, { observeRealServerStats: () => servers })?.share;
  }

  it('are shared by the services of a real server', () => assert.equal(shareOf(80, []), 0.5));
  it('are separate for VIPs that are themselves the source', () => assert.equal(shareOf(80, vips), 0.25));
  it('are then limited to the largest range without a service', () =>
    assert.equal(shareOf(33_280, vips), 0.5));
});

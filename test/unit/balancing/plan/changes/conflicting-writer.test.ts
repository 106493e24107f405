import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { formatVirtualServiceKey } from '#ipvs/pure';
import { emptyPacketRules } from '#host-network/pure';
import {
  describeConflictingWriter,
  entryOfChange,
  isRepair,
  describeLikelyWriter,
  noRepairs,
  recordRepairs,
  withholdRepairs,
  type Change,
  type ChangeReason,
  type RepairLog,
} from '#plan';
import {
  ModelDirector,
  busy,
  realServer,
  serverA,
  serverB,
  servingDirector,
  virtualService,
  type ModelHost,
} from '../world.ts';

const entry = 'TCP 192.0.2.10:80';

/** Repairs of one entry at these seconds. */
function repairs(...seconds: readonly number[]): RepairLog {
  return seconds.reduce((state, second) => recordRepairs(state, [entry], second * 1000), noRepairs);
}

function change(reason: ChangeReason): Change {
  const director = new ModelDirector().read({
    virtualServices: [virtualService('web')],
    realServers: [realServer('a', 'web', ['10.0.0.5'])],
  });
  const found = director.plan().changes.find(({ type }) => type === 'ipvs');
  assert.ok(found?.type === 'ipvs' && formatVirtualServiceKey(found.operation.service) === entry);
  return { ...found, reason };
}

describe('a conflicting writer', () => {
  it('the third repair within a minute makes an entry contested', () => {
    assert.deepEqual(repairs(0, 30).contested, []);
    assert.deepEqual(repairs(0, 30, 59).contested, [entry]);
  });

  it('repairs that are a minute apart never make an entry contested', () => {
    assert.deepEqual(repairs(0, 60, 120, 180, 240).contested, []);
  });

  it('repairs wait 1, 2, 4 … 60 seconds', () => {
    let state = repairs(0, 1);
    let nowMs = 2000;
    const waits: number[] = [];
    for (let i = 0; i < 8; i++) {
      state = recordRepairs(state, [entry], nowMs);
      const { wakeAtMs } = withholdRepairs([change('Drift')], state, nowMs);
      assert.ok(wakeAtMs !== undefined);
      waits.push((wakeAtMs - nowMs) / 1000);
      assert.deepEqual(withholdRepairs([change('Drift')], state, wakeAtMs).withheld, []);
      nowMs = wakeAtMs;
    }
    assert.deepEqual(waits, [1, 2, 4, 8, 16, 32, 60, 60]);
  });

  it('withholds the repair of that entry alone, and nothing that people asked for', () => {
    const state = repairs(0, 1, 2);
    const drift = change('Drift');
    const wanted = change('Changed');
    const elsewhere: Change = {
      type: 'setSysctl',
      path: 'net/ipv4/ip_forward',
      value: '1',
      was: '0',
      isRepair: true,
    };
    const { changes, withheld } = withholdRepairs([drift, wanted, elsewhere], state, 2500);
    assert.deepEqual(changes, [wanted, elsewhere]);
    assert.deepEqual(withheld, [entry]);
    assert.equal(isRepair(drift), true);
    assert.equal(isRepair(wanted), false);
    assert.equal(entryOfChange(drift), entry);
  });

  const conflicts: readonly (readonly [string, string, (host: ModelHost) => void, RegExp])[] = [
    ['a VIP', 'VIP 192.0.2.10 on eth0', (host) => void (host.addresses = []), /manages addresses/],
    [
      'a sysctl',
      'sysctl net.ipv4.ip_forward',
      (host) => void host.sysctls.set('net/ipv4/ip_forward', '0'),
      /writes that setting/,
    ],
    [
      'the packet rules',
      'The set of iptables rules',
      (host) => void (host.packetRules = emptyPacketRules),
      /writes the firewall/,
    ],
  ];
  for (const [what, name, interfere, advice] of conflicts) {
    it(`waits longer before each repair of ${what}, and says so`, () => {
      const director = servingDirector();
      let state = noRepairs;
      for (let nowMs = 0; nowMs < 3000; nowMs += 1000) {
        assert.deepEqual(state.contested, []);
        interfere(director.host);
        const { changes } = withholdRepairs(director.pass().changes, state, nowMs);
        assert.deepEqual(changes.map(entryOfChange), [name]);
        state = recordRepairs(state, changes.filter(isRepair).map(entryOfChange), nowMs);
      }
      assert.deepEqual(state.contested, [name]);
      interfere(director.host);
      assert.deepEqual(withholdRepairs(director.plan().changes, state, 2500).changes, []);
      assert.match(
        describeConflictingWriter(state.contested, { interfaces: [], processes: [] }) ?? '',
        advice,
      );
    });
  }

  it('takes nothing for a repair that a new, moved or draining object asks for', () => {
    const director = servingDirector();
    assert.equal(director.plan().changes.length, 0);
    director.host.connect(entry, '10.0.0.5:80', busy);
    const moved = virtualService('web', {
      addresses: [{ ip: '192.0.2.11' }],
      forwarding: { sourceNAT: true },
    });
    director.read({ virtualServices: [moved], realServers: [serverA, serverB] });
    const seen = new Set<string>();
    for (let pass = 0; pass < 8; pass++) {
      if (pass === 4) director.host.disconnectAll();
      const { changes } = director.pass();
      for (const { type } of changes) seen.add(type);
      assert.deepEqual(changes.filter(isRepair), []);
      director.later(60_000);
    }
    assert.deepEqual([...seen].toSorted(), ['bindVip', 'ipvs', 'releaseVip', 'setPacketRules', 'setSysctl']);
    assert.deepEqual(director.pass().changes, []);
  });

  it('forgets an entry that was left alone for two minutes', () => {
    const state = recordRepairs(repairs(0, 1, 2), [], 2000 + 120_000);
    assert.equal(state.entries.size, 0);
    assert.equal(describeConflictingWriter(state.contested, { interfaces: [], processes: [] }), undefined);
  });

  const owners: readonly (readonly [string, readonly string[], readonly string[], RegExp | undefined])[] = [
    ['kube-proxy by its interface', ['lo', 'kube-ipvs0'], [], /^kube-proxy/],
    ['kube-router by its interface', ['kube-dummy-if'], [], /^kube-router/],
    ['keepalived by its process', ['lo'], ['keepalived'], /^keepalived/],
    ['nobody', ['lo', 'eth0'], ['sshd'], undefined],
  ];
  for (const [name, interfaces, processes, expected] of owners) {
    it(`suspects ${name}`, () => {
      const suspect = describeLikelyWriter({ interfaces, processes });
      if (expected === undefined) assert.equal(suspect, undefined);
      else assert.match(suspect ?? '', expected);
      const sentence = describeConflictingWriter(repairs(0, 1, 2).contested, { interfaces, processes });
      assert.match(sentence ?? '', /^TCP 192\.0\.2\.10:80 is changed repeatedly, probably by .*\.$/);
    });
  }
});

it('reconciles after a repair leave its record alone until that expires', () => {
  const state = recordRepairs(noRepairs, ['a', 'b'], 0);
  assert.equal(recordRepairs(state, [], 1000), state);
  assert.deepEqual(recordRepairs(state, [], 3_600_000), noRepairs);
});

describe('the delay of repairs', () => {
  const repairAt = (key: string, seconds: readonly number[], log = noRepairs) =>
    seconds.reduce((state, second) => recordRepairs(state, [key], second * 1000), log);
  const sysctl = (path: string) => ({ type: 'setSysctl', path, isRepair: true });

  it('does not begin with three repairs in more than a minute', () =>
    assert.deepEqual(repairs(0, 30, 60).contested, []));

  it('stays at a second for the iptables rules', () => {
    const rules = { type: 'setPacketRules', isRepair: true };
    assert.equal(
      withholdRepairs([rules], repairAt(entryOfChange(rules), [0, 1, 2, 3, 4]), 4000).wakeAtMs,
      5000,
    );
  });

  it('ends first for the entry that is due first', () => {
    const log = repairAt('sysctl b', [0, 1, 2], repairAt('sysctl a', [0, 0, 1, 2]));
    for (const paths of ['ab', 'ba'])
      assert.equal(withholdRepairs(Array.from(paths, sysctl), log, 2000).wakeAtMs, 3000);
  });

  it('is forgotten two minutes after the last repair of that entry', () => {
    const log = repairAt('other', [100], repairs(0, 1, 2));
    assert.deepEqual(
      [121_999, 122_000].map((nowMs) => recordRepairs(log, [], nowMs).contested),
      [[entry], []],
    );
  });
});

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { parseIpAddress } from '#base';
import { emptyPacketRules, readRuleTables, renderRuleTables } from '#host-network/pure';
import { formatRestore, parseSavedRules } from '../../../../src/kernel/host-network/rules/saved-rules.ts';

it('rules for peers are read back where iptables calls protocol 112 by its name', () => {
  const untrackedPeers = [parseIpAddress('192.0.2.2')];
  const vips = [parseIpAddress('192.0.2.150')];
  const rules = {
    ...emptyPacketRules,
    vips,
    acceptIn: ['IPv4 OUTPUT'],
    peers: untrackedPeers,
    untrackedPeers,
  };
  const saved = (formatRestore(renderRuleTables(rules, 'IPv4'), new Map()) ?? '')
    .replaceAll(/^-I (\w+)(?: \d+)?/gm, '-A $1')
    .replaceAll('-p 112', '-p vrrp');
  assert.match(saved, / -p vrrp -j ACCEPT$/m);
  assert.doesNotMatch(saved, /vrrp.*notrack/);
  const ofRelease030 = saved.replace(
    /^-A LVS-PEERS-2 /m,
    '-A OUTPUT -p vrrp -j LVS-PEERS-2\n$&-s 192.0.2.2/32 -p vrrp -j CT --notrack\n$&',
  );
  assert.notEqual(ofRelease030, saved);
  for (const text of [saved, ofRelease030])
    assert.deepEqual(
      readRuleTables({ IPv4: parseSavedRules(text), IPv6: new Map() })?.untrackedPeers,
      untrackedPeers,
    );
});

it('release 0.2.0 finds all rules for peers, so that it removes them after a rollback', () => {
  const known =
    /^LVS-(?:ANSWER|AWAY|ENTER|EVADE|FTP|GUARD|HOLD|JUDGE|KEEP|MARK|MSS|MUTE|OPEN|PASS|PEERS|PROBES|REPLY|SENT|SNAT|STRAY|TELL)(?:-\d+)?$/;
  const peers = [parseIpAddress('192.0.2.2')];
  const vips = [parseIpAddress('192.0.2.150')];
  const rules = {
    ...emptyPacketRules,
    vips,
    acceptIn: ['IPv4 INPUT'],
    peers,
    untrackedPeers: peers,
    syncSources: peers,
  };
  const tables = renderRuleTables(rules, 'IPv4');
  assert.ok(tables.has('raw'));
  const chains = [...tables.values()].flatMap((table) => [...table.chains.keys()]);
  assert.deepEqual(
    chains.filter((chain) => !known.test(chain)),
    [],
  );
});

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseCidr } from '#base';
import { relayedPorts } from '#host-network/pure';
import { clientDevices } from '../../../../../src/balancing/plan/host/desired-rules.ts';
import { ModelDirector, busy, facts, realServer, virtualService } from '../world.ts';

/** What packet rules need where other programs have rules, too. */

const denyingChains = ['IPv4 PREROUTING', 'IPv4 FORWARD'] as const;
const nat = virtualService('nat', { ports: [{ name: 'a', port: 80 }] });
const dr = virtualService('dr', { ports: [{ name: 'a', port: 81 }], forwarding: { method: 'DR' } });
const servers = [realServer('n', 'nat', ['10.0.0.5']), realServer('d', 'dr', ['10.0.0.6'])];

function serve(virtualServices: readonly ReturnType<typeof virtualService>[]): ModelDirector {
  const director = new ModelDirector().read({
    virtualServices,
    realServers: servers,
    facts: { ...facts, denyingChains },
  });
  director.pass();
  return director;
}

const trackedPorts = ({ host }: ModelDirector): readonly number[] =>
  host.packetRules.tracked?.map(({ port }) => port) ?? [];

describe('packet rules beside others', () => {
  it('only packets for NAT real servers are left to conntrack', () => {
    const director = serve([nat, dr]);
    assert.deepEqual(trackedPorts(director), [80]);
    assert.deepEqual(director.host.packetRules.uplinks, facts.uplinks.map(({ name }) => name).toSorted());
  });

  it('pods of the node are no clients from outside, also where their bridge has a subnet', () => {
    const [uplink] = facts.uplinks;
    assert.ok(uplink);
    const uplinks = [uplink, { name: 'cni0', subnets: [parseCidr('10.244.1.0/24')], mtu: 1450 }];
    const cluster = {
      nodeAddresses: [],
      podCidrs: [parseCidr('10.244.0.0/16')],
      serviceCidrs: [],
      apiServerAddresses: [],
    };
    assert.deepEqual(clientDevices({ ...facts, uplinks, cluster }), [uplink.name]);
  });

  it('they stay as they are while a deleted service drains', () => {
    const director = serve([nat, dr]);
    director.host.connect('TCP 192.0.2.10:80', '10.0.0.5:80', busy);
    director.read({ virtualServices: [dr], realServers: servers, facts: { ...facts, denyingChains } });
    director.pass();
    assert.deepEqual(director.host.packetRules.acceptIn, denyingChains);
    assert.deepEqual(trackedPorts(director), [80]);
  });

  it('they stay as they are while the last NAT real server of a service drains and nodes follow it', () => {
    const service = virtualService('web', {
      ports: [{ name: 'a', port: 80 }],
      forwarding: { method: 'NAT', sourceNAT: true },
    });
    const all = { realServers: [realServer('n', 'web', ['10.0.0.5'])], facts: { ...facts, denyingChains } };
    const director = new ModelDirector().read({ virtualServices: [service], ...all });
    director.pass();
    const [before] = director.host.packetRules.sourceNat;
    assert.equal(before?.port, 80);
    director.host.connect('TCP 192.0.2.10:80', '10.0.0.5:80', busy);
    const direct = virtualService('web', { ports: [{ name: 'a', port: 80 }], forwarding: { method: 'DR' } });
    director.read({ virtualServices: [direct], ...all, realServers: [realServer('d', 'web', ['10.0.0.6'])] });
    director.pass();
    assert.deepEqual(director.host.packetRules.sourceNat, [before]);
    assert.deepEqual(trackedPorts(director), [80]);
    assert.equal(director.host.sysctls.get('net/ipv4/vs/conntrack'), '1');
    assert.deepEqual(director.pass().changes, []);
    director.host.connect('TCP 192.0.2.10:80', '10.0.0.5:80', {});
    director.later(1000).pass();
    director.pass();
    assert.deepEqual(director.host.packetRules.sourceNat, []);
    assert.deepEqual(trackedPorts(director), []);
    assert.equal(director.host.sysctls.get('net/ipv4/vs/conntrack'), '1', 'other rules may need it by now');
  });
});

describe('a port with SNAT is not relayed while it has a DR server', () => {
  const ports = [{ name: 'a', port: 80 }];
  const translated = virtualService('web', { ports, forwarding: { method: 'NAT', sourceNAT: true } });
  const direct = virtualService('web', { ports, forwarding: { method: 'DR' } });
  const [old, next] = [realServer('old', 'web', ['10.0.0.5']), realServer('next', 'web', ['10.0.0.6'])];
  const countRelayed = ({ host }: ModelDirector): number => relayedPorts(host.packetRules).length;

  for (const [name, from, to] of [
    ['from NAT to DR', translated, direct],
    ['from DR to NAT', direct, translated],
  ] as const)
    it(`during a change ${name}`, () => {
      const director = new ModelDirector().read({ virtualServices: [from], realServers: [old] });
      director.pass();
      assert.equal(countRelayed(director), from === translated ? 1 : 0);
      director.host.connect('TCP 192.0.2.10:80', '10.0.0.5:80', busy);
      director.read({ virtualServices: [to], realServers: [next] }).pass();
      assert.deepEqual([director.host.packetRules.sourceNat.length, countRelayed(director)], [1, 0]);
      assert.deepEqual(director.pass().changes, []);
      director.host.connect('TCP 192.0.2.10:80', '10.0.0.5:80', {});
      director.later(1000).pass();
      director.pass();
      assert.equal(countRelayed(director), to === translated ? 1 : 0);
    });

  it('because a RealServer has a method of its own', () => {
    const director = new ModelDirector().read({ virtualServices: [translated], realServers: [old] });
    director.pass();
    const own = realServer('next', 'web', ['10.0.0.6'], { forwarding: { method: 'DR' } });
    director.read({ virtualServices: [translated], realServers: [old, own] }).pass();
    assert.equal(countRelayed(director), 0);
  });
});

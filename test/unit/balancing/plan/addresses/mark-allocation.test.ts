import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { forgetIdleLegacyMarks } from '#plan';
import { ModelDirector, busy, serverA, virtualService } from '../world.ts';

describe('the firewall mark of one service on several addresses', () => {
  const [one, two] = ['192.0.2.10', '192.0.2.11'];
  const on = (...vips: readonly string[]) => ({
    virtualServices: [
      virtualService('web', { portGrouping: 'Together', addresses: vips.map((ip) => ({ ip })) }),
    ],
    realServers: [serverA],
  });
  const marksOf = ({ host }: ModelDirector) =>
    host.packetRules.claims.map(({ vip, mark }) => `${vip} ${((mark ?? 0) & 0xffff).toString()}`);
  const boundOf = ({ host }: ModelDirector) => host.addresses.map(({ ip }) => ip).toSorted();

  it('is one for all of them, and stays when another address comes', () => {
    const director = new ModelDirector().read(on(one));
    director.pass();
    director.read(on(one, two)).pass();
    assert.deepEqual(marksOf(director), [`${one} 1`, `${two} 1`]);
    assert.equal(director.host.table.size, 1);
  });

  it('is a new one when an address leaves, and the old one keeps that address until it has drained', () => {
    const director = new ModelDirector().read(on(one, two));
    director.pass();
    director.host.connect('mark 0x40000001 IPv4', '10.0.0.5:0', busy);
    director.read(on(one)).pass();
    assert.deepEqual(marksOf(director), [`${one} 2`, `${two} 1`]);
    assert.deepEqual(boundOf(director), [one, two]);
    director.host.disconnectAll();
    for (let passes = 0; passes < 3; passes++) director.later(1000).pass();
    assert.deepEqual(marksOf(director), [`${one} 2`]);
    assert.deepEqual(boundOf(director), [one]);
    assert.deepEqual(Object.keys(director.allocations.marks), [`default/web ${one}`]);
  });
});

describe('a mark of version 0.1.0', () => {
  const cases = [
    { what: 'is replaced while its service is idle', isKept: false },
    { what: 'stays for an open connection', counts: { active: 1 }, isKept: true },
    { what: 'stays for a flow of datagrams', counts: { inactive: 1 }, isKept: true },
    { what: 'stays for a persistent service', spec: { persistence: {} }, isKept: true },
    {
      what: 'is replaced for a persistent service if kube-proxy acts on it',
      mark: 0x4c564001,
      spec: { persistence: {} },
      isKept: false,
    },
    {
      what: 'stays for a template, also then',
      mark: 0x4c564001,
      spec: { persistence: {} },
      counts: { persistent: 1 },
      isKept: true,
    },
    { what: 'stays while its object is not read', isRead: false, isKept: true },
  ];
  for (const { what, mark = 0x4c560001, spec, counts, isRead = true, isKept } of cases)
    it(what, () => {
      const virtualServices = [virtualService('web', { portGrouping: 'Together', ...spec })];
      const director = new ModelDirector().read({ virtualServices, realServers: [serverA] });
      const marks = { 'default/web 192.0.2.10': { mark, vip: '192.0.2.10', claims: [] } };
      director.allocations = { addresses: {}, marks };
      director.pass();
      if (counts) director.host.connect(`mark 0x${mark.toString(16)} IPv4`, '10.0.0.5:0', counts);
      const { table } = director.host.observe();
      const kept = forgetIdleLegacyMarks(director.allocations.marks, isRead ? virtualServices : [], table);
      director.allocations = { ...director.allocations, marks: kept };
      director.pass();
      assert.equal(director.host.packetRules.claims[0]?.mark, isKept ? mark : 0x40000001);
    });
});

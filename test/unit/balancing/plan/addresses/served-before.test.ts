import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseResource } from '#api';
import { parseIpAddress } from '#base';
import { listReportTargets } from '../../../../../src/director/endpoint/report-targets.ts';
import { listGrandfatheredEntries, type DesiredState } from '#plan';
import { virtualServiceObject } from '../../../../support/objects.ts';
import { ModelDirector, addressPool, desire, facts, realServer, virtualService } from '../world.ts';

const vip = parseIpAddress('192.0.2.10');
/** The director's own address. */
const own = parseIpAddress('10.0.0.1');

const findings = ({ rejections }: DesiredState) =>
  rejections.map(({ severity, reason }) => `${severity} ${reason}`);
const serverCount = ({ services }: DesiredState) =>
  services.values().reduce((sum, { realServers }) => sum + realServers.size, 0);

describe('a control port that an earlier release has served', () => {
  const plan = (spec: Record<string, unknown>, servedPort: number) =>
    desire({
      virtualServices: [virtualService('git', spec)],
      realServers: [realServer('git', 'git', [own])],
      facts: { ...facts, servedBefore: [{ vip, rip: own, port: servedPort }] },
    });

  it('stays in force, with a warning', () => {
    const state = plan({ ports: [{ port: 22 }], healthCheck: { tcp: {}, port: 22 } }, 22);
    assert.deepEqual([findings(state), serverCount(state)], [['warning ControlPort'], 1]);
  });

  const refused = [
    ['another control port', { ports: [{ port: 9441 }] }, 22],
    [
      'a range that reaches one more',
      { ports: [{ port: 10_240, endPort: 10_249 }], portGrouping: 'Together' },
      10_248,
    ],
    ['another virtual address', { ports: [{ port: 22 }], addresses: [{ ip: '192.0.2.11' }] }, 22],
    ['a port that no release has served', { ports: [{ port: 6443 }] }, 6443],
  ] as const;
  for (const [scenario, spec, port] of refused)
    it(`does not open ${scenario}`, () => {
      const state = plan(spec, port);
      assert.deepEqual([findings(state), serverCount(state)], [['error ControlPort'], 0]);
    });
});

describe('addresses that an earlier release has served', () => {
  it('stay in the service network of a cloud, but for the metadata service', () => {
    const vip6 = parseIpAddress('2001:db8::10');
    const plan = (server: string, isServed: boolean) =>
      desire({
        addressPools: [addressPool('all', { realServerCIDRs: ['fd00::/8'] })],
        virtualServices: [virtualService('web', { addresses: [{ ip: vip6 }] })],
        realServers: [realServer('web', 'web', [server])],
        facts: { ...facts, servedBefore: isServed ? [{ vip: vip6, rip: parseIpAddress(server) }] : [] },
      });
    assert.deepEqual(findings(plan('fd00:c1::10', true)), ['warning AddressReserved']);
    assert.deepEqual(findings(plan('fd00:c1::10', false)), ['error AddressReserved']);
    assert.deepEqual(findings(plan('fd00:ec2::254', true)), ['error AddressReserved']);
  });

  it('stay where a route leads through them', () => {
    const plan = (isServed: boolean) =>
      desire({
        virtualServices: [virtualService('web')],
        facts: { ...facts, nextHops: [vip], servedBefore: isServed ? [{ vip }] : [] },
      });
    assert.deepEqual(findings(plan(true)), ['warning AddressOfRouter']);
    assert.deepEqual(findings(plan(false)), ['error AddressOfRouter']);
  });
});

describe('what an earlier release has accepted', () => {
  it('a DNS record that no answer can have gets a warning, and its servers are checked', () => {
    const healthCheck = { dns: { name: 'example.org', type: 'MX', expect: ['mail.example.org'] } };
    const state = desire({
      virtualServices: [virtualService('mail', { healthCheck })],
      realServers: [
        realServer('one', 'mail', ['10.0.0.11']),
        realServer('two', 'mail', ['10.0.0.12'], { healthCheck }),
      ],
    });
    assert.deepEqual(findings(state), ['warning HealthCheckInvalid', 'warning HealthCheckInvalid']);
    const servers = [...state.services.values()].flatMap(({ realServers }) => [...realServers.values()]);
    assert.deepEqual(
      servers.map(({ check }) => check?.probe.spec.type),
      ['dns', 'dns'],
    );
  });

  it('a stored VirtualService with load reports at a control port is served, and that port is not asked', () => {
    const objectOf = (port: number) =>
      virtualServiceObject('web', {
        addresses: [{ ip: vip }],
        weightPolicy: { type: 'CapacityEstimate', metrics: { source: 'Endpoint', endpoint: { port } } },
      });
    assert.equal(parseResource(objectOf(9441)).ok, false, 'a file is refused');
    assert.equal(parseResource(objectOf(10_250), { unknownFields: 'ignore' }).ok, false);
    const stored = parseResource(objectOf(9441), { unknownFields: 'ignore' });
    assert.ok(stored.ok && stored.resource.kind === 'VirtualService');
    const state = desire({
      virtualServices: [stored.resource],
      realServers: [realServer('one', 'web', ['10.0.0.11'])],
    });
    assert.ok(findings(state).includes('warning ControlPort'));
    assert.deepEqual([serverCount(state), listReportTargets(state)], [1, []]);
  });
});

describe('the kernel that a process finds', () => {
  it('tells the control ports of single ports and of ranges, and nothing else', () => {
    const range = {
      addresses: [{ ip: '192.0.2.11' }],
      portGrouping: 'Together',
      ports: [{ port: 10_200, endPort: 10_249 }],
    };
    const director = new ModelDirector().read({
      virtualServices: [
        virtualService('git', {
          ports: [
            { name: 'ssh', port: 22 },
            { name: 'http', port: 80 },
          ],
        }),
        virtualService('range', range),
      ],
      realServers: [realServer('git', 'git', ['10.0.0.11']), realServer('range', 'range', ['10.0.0.12'])],
    });
    director.pass();
    const found = listGrandfatheredEntries(director.host.observe()).map(
      (one) => `${one.vip} ${one.rip}:${one.port}`,
    );
    assert.deepEqual(found.toSorted(), [
      '192.0.2.10 10.0.0.11:22',
      '192.0.2.11 10.0.0.12:10248',
      '192.0.2.11 10.0.0.12:10249',
    ]);
  });
});

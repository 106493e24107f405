import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { RealServerResource } from '#api';
import { desire, podServer, realServer, slice, virtualService } from '../world.ts';

const twoPorts = [
  { name: 'a', port: 80 },
  { name: 'b', port: 443 },
];
const refusing = (spec: object = {}, name = 'nobody'): RealServerResource =>
  realServer(name, 'web', [], { addresses: undefined, refuse: {}, ...spec });

/** `service → server weight forwarding` of every server, and `reason` of every refusal. */
function told(input: Parameters<typeof desire>[0]): readonly string[] {
  const { services, rejections } = desire(input);
  return [
    ...[...services].flatMap(([key, { realServers }]) =>
      [...realServers].map(
        ([server, { config }]) => `${key} → ${server} ${config.weight} ${config.forwarding}`,
      ),
    ),
    ...rejections.map(({ reason }) => reason),
  ];
}

describe('a RealServer that refuses its clients', () => {
  const [web] = [virtualService('web', { scheduler: 'wrr' })];
  const servers = realServer('servers', 'web', ['10.0.0.7'], { weight: 80 });

  it('is the virtual address itself, on a port where nobody listens', () => {
    const realServers = [servers, refusing({ weight: 20 })];
    assert.deepEqual(told({ virtualServices: [web], realServers }), [
      'TCP 192.0.2.10:80 → 10.0.0.7:80 80 NAT',
      'TCP 192.0.2.10:80 → 192.0.2.10:1 20 NAT',
    ]);
  });

  it('uses NAT whatever the VirtualService uses, as a process of the director may listen on the virtual port', () => {
    const virtualServices = [virtualService('web', { scheduler: 'wrr', forwarding: { method: 'DR' } })];
    assert.deepEqual(told({ virtualServices, realServers: [refusing()] }), [
      'TCP 192.0.2.10:80 → 192.0.2.10:1 100 NAT',
    ]);
  });

  it('serves the virtual port that it names, and all others without one', () => {
    const virtualServices = [virtualService('web', { scheduler: 'wrr', ports: twoPorts })];
    const named = refusing({ virtualServiceRef: { name: 'web', port: 'b' } });
    const one = ['TCP 192.0.2.10:443 → 192.0.2.10:1 100 NAT'];
    assert.deepEqual(told({ virtualServices, realServers: [named] }), [...one, 'PortWithoutServers']);
    assert.deepEqual(told({ virtualServices, realServers: [refusing()] }), [
      'TCP 192.0.2.10:80 → 192.0.2.10:1 100 NAT',
      ...one,
    ]);
  });

  for (const scheduler of ['wlc', 'lc', 'sed', 'nq', 'ovf', 'twos'])
    it(`is refused itself under ${scheduler}, which would send it nearly all clients`, () => {
      const virtualServices = [virtualService('web', { scheduler })];
      assert.deepEqual(told({ virtualServices, realServers: [servers, refusing()] }), [
        'TCP 192.0.2.10:80 → 10.0.0.7:80 80 NAT',
        'SchedulerNotSupported',
      ]);
    });

  it('is there once: a second one on the same port says so', () => {
    const realServers = [refusing({}, 'first'), refusing({}, 'second')];
    assert.deepEqual(told({ virtualServices: [web], realServers }), [
      'TCP 192.0.2.10:80 → 192.0.2.10:1 100 NAT',
      'Conflicted',
    ]);
  });

  it('does not keep the pods that are ending from serving as a last resort', () => {
    const pods = podServer('pods', 'web', { weight: 80 });
    const ending = slice(pods, [{ address: '10.0.0.9', phase: 'Draining', lastResort: true, podUID: 'u' }]);
    const { services } = desire({
      virtualServices: [web],
      realServers: [pods, refusing({ weight: 20 })],
      realServerSlices: [ending],
    });
    const [service] = services.values();
    assert.deepEqual(
      [...(service?.realServers ?? [])].map(([key, { config }]) => `${key} ${config.weight}`),
      ['10.0.0.9:80 80', '192.0.2.10:1 20'],
    );
  });
});

describe('a RealServer for one virtual port', () => {
  const only = (port: string, spec: object = {}) =>
    realServer('servers', 'web', ['10.0.0.7'], { virtualServiceRef: { name: 'web', port }, ...spec });

  it('serves no other', () => {
    const virtualServices = [virtualService('web', { ports: twoPorts })];
    assert.deepEqual(told({ virtualServices, realServers: [only('b')] }), [
      'TCP 192.0.2.10:443 → 10.0.0.7:443 100 NAT',
      'PortWithoutServers',
    ]);
    assert.deepEqual(told({ virtualServices, realServers: [only('b', { ports: [{ port: 8443 }] })] }), [
      'TCP 192.0.2.10:443 → 10.0.0.7:8443 100 NAT',
      'PortWithoutServers',
    ]);
    assert.deepEqual(told({ virtualServices, realServers: [only('c')] }), ['PortNotFound']);
  });

  it('is refused where one service has all ports', () => {
    const virtualServices = [virtualService('web', { ports: twoPorts, portGrouping: 'Together' })];
    assert.deepEqual(told({ virtualServices, realServers: [only('b')] }), ['PortMissing']);
  });
});

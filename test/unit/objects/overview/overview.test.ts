import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  finishOverview,
  formatPrintableJson,
  parseDirectorStats,
  pollOverview,
  printable,
  sumRealServers,
  withStats,
} from '#overview';
import { directorOf, overviewOf, refOf, serviceOf, statsOf } from './samples.ts';

const traffic = (activeConnections: number) => ({ activeConnections, inactiveConnections: 0 });
const row = (director: string, address: string, more = {}) =>
  ({
    director,
    address,
    ipvsService: 'TCP 192.0.2.10:80',
    state: 'Serving',
    reason: 'Configured',
    traffic: traffic(1),
    ...more,
  }) as const;
const liveOf = (name: string, realServers) =>
  serviceOf('VirtualService', 'web', {
    directors: [{ name, state: 'Ready', reason: 'Serving', message: '', traffic: traffic(2) }],
    realServers,
    traffic: traffic(2),
  });

describe('live figures in an overview of statuses', () => {
  const base = overviewOf({
    directors: [directorOf('a'), directorOf('b', { isResponding: false, state: 'Unknown' })],
    services: [
      serviceOf('Service', 'web', {
        realServers: [
          { address: '2001:db8::1', podName: 'web-1', state: 'Serving', reason: 'Configured' },
          { address: '10.0.0.2', podName: 'web-2', state: 'Draining', reason: 'Terminating' },
          { address: '10.0.0.3', podName: 'web-3', state: 'Idle', reason: 'NotReady' },
        ],
      }),
    ],
  });

  it('replace the rows of statuses, and keep what only the controller knows', () => {
    const rowsOf = (name: string) => [
      row(name, '[2001:db8::1]:80', name === 'b' ? { state: 'Failing', reason: 'NoRoute' } : {}),
      row(name, '10.0.0.2:80', { state: 'Draining', reason: 'Drained' }),
    ];
    const { services, directors } = withStats(
      base,
      ['a', 'b'].map((name) => statsOf(name, { services: [liveOf(name, rowsOf(name))] })),
    );
    assert.deepEqual(
      sumRealServers(services[0]?.realServers ?? []).map((one) => [
        one.podName,
        one.reason,
        one.traffic?.activeConnections,
      ]),
      [
        ['web-1', 'NoRoute', 2],
        ['web-2', 'Terminating', 2],
        ['web-3', 'NotReady', undefined],
      ],
    );
    assert.equal(services[0]?.traffic?.activeConnections, 4);
    assert.deepEqual(
      directors.map(({ state }) => state),
      ['Ready', 'Unknown'],
    );
  });

  it('add no outage for a port that waits for a certificate', () => {
    const object = refOf('Gateway', 'web');
    const service = refOf('VirtualService', 'web.gateway');
    const listener = (port: string, state: string, reason: string) => ({ name: port, port, state, reason });
    const plain = listener('80/HTTP', 'Ready', 'Accepted');
    const problems = [
      { service, object: service, reason: 'NoneUp' },
      ...['tls-443', 'http-80'].map((name) => ({
        service,
        object: refOf('RealServer', `web.gateway.${name}.switches`),
        reason: 'ConnectionRefused',
      })),
    ];
    const countWith = (...listeners: readonly object[]) => {
      const gateway = serviceOf('Gateway', 'web', { object, virtualServices: [service.name], listeners });
      return withStats(overviewOf({ services: [gateway] }), [statsOf('a', { problems })]).problems.length;
    };
    const without = listener('443/HTTPS', 'NotReady', 'InvalidCertificateRef');
    assert.equal(countWith(plain, without), 2);
    assert.equal(countWith(plain, without, listener('443/HTTPS', 'Ready', 'Accepted')), 3);
    problems.pop();
    assert.equal(countWith(plain, without), 0, 'only the closed port fails');
  });

  it('leave out other namespaces, and tell a problem of two directors once', () => {
    const problem = (service, name: string) => ({
      severity: 'warning',
      service,
      directors: [name],
      reason: 'NoRoute',
      message: 'm',
    });
    const [own, other] = [refOf('VirtualService', 'web'), refOf('VirtualService', 'web', 'bank')];
    const stats = ['b', 'a'].map((name) =>
      statsOf(name, {
        services: [serviceOf('VirtualService', 'web', { object: other })],
        problems: [
          problem(own, name),
          problem(other, name),
          { ...problem(undefined, name), object: refOf('RealServer', 'lost', 'bank') },
        ],
        events: [{ at: base.readAt, type: 'Normal', service: other, reason: 'ServerUp', message: 'm' }],
      }),
    );
    const joined = finishOverview(
      withStats({ ...base, source: { ...base.source, namespace: 'shop' } }, stats),
    );
    assert.doesNotMatch(JSON.stringify(joined), /bank/);
    assert.deepEqual(
      joined.problems.map(({ service, directors }) => [service?.kind, directors]),
      [['Service', ['a', 'b']]],
    );
    assert.match(joined.problems[0]?.remedy ?? '', /routes and firewalls/);
  });

  it('worsen a service whose status does not know its trouble yet', () => {
    const stateWith = (state: 'NotReady' | 'Degraded', reason: string, isProblem = true) => {
      const finding = { state, reason, message: 'm' };
      const live = serviceOf('VirtualService', 'web', { directors: [{ name: 'a', ...finding }] });
      const problem = { severity: 'error', service: live.object, reason, message: 'm' } as const;
      return withStats(base, [statsOf('a', { services: [live], problems: isProblem ? [problem] : [] })])
        .services[0]?.state;
    };
    assert.deepEqual(
      [
        stateWith('NotReady', 'NoneUp'),
        stateWith('Degraded', 'NoRoute'),
        stateWith('NotReady', 'Maintenance', false),
      ],
      ['NotReady', 'Degraded', 'Ready'],
    );
  });

  it('add a deleted VirtualService that still drains, once, and only in its namespace', () => {
    const services = ['shop', 'bank'].map((namespace) =>
      serviceOf('VirtualService', 'old', {
        object: refOf('VirtualService', 'old', namespace),
        reason: 'Deleted',
        traffic: traffic(2),
      }),
    );
    const joined = withStats(
      { ...base, source: { ...base.source, namespace: 'shop' } },
      ['a', 'b'].map((name) => statsOf(name, { services })),
    );
    assert.deepEqual(
      joined.services.map((one) => `${one.object.name} ${one.traffic?.activeConnections}`),
      ['web undefined', 'old 4'],
    );
  });

  it('are not taken from a line that is cut, foreign or of another version', () => {
    const line = JSON.stringify(statsOf('a', {}));
    assert.equal(parseDirectorStats(line)?.director.name, 'a');
    for (const bad of [line.slice(0, -1), 'null', '{"schemaVersion":1}', line.replace(':1,', ':2,')])
      assert.equal(parseDirectorStats(bad), undefined);
  });
});

it("a user's text cannot control a terminal", () => {
  const text = 'a\u001B[2J\u009B\u202E\r\nb é';
  assert.equal(printable(text), String.raw`a\u001b[2J\u009b\u202e  b é`);
  const json = formatPrintableJson({ text }, 2);
  assert.match(json, /^[\n -~é]+$/);
  assert.deepEqual(JSON.parse(json), { text });
});

it('a followed overview outlasts a failed reading, and ends with its signal', async () => {
  const stop = new AbortController();
  let count = 0;
  const read = () =>
    ++count === 2
      ? Promise.reject(new Error('Gone.'))
      : Promise.resolve(overviewOf({ directors: [directorOf('a')] }));
  const timers = {
    after: (_ms: number, callback: () => void) => {
      const timer = setImmediate(callback);
      return () => clearImmediate(timer);
    },
  };
  const seen: string[] = [];
  for await (const overview of pollOverview(read, timers, { intervalMs: 1, signal: stop.signal }))
    if (seen.push(`${overview.gaps.length} ${overview.directors[0]?.state}`) === 3) stop.abort();
  assert.deepEqual(seen, ['0 Ready', '1 Unknown', '0 Ready']);
});

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseCounters } from '../../../../src/l7/switch/haproxy/counters.ts';
import {
  describeReachedLimits,
  attachNamesToCounters,
  type SwitchReport,
} from '../../../../src/l7/switch/switch-report.ts';
import { createSwitchMetrics } from '../../../../src/l7/switch/switch-metrics.ts';

const answers = { '1xx': 0, '2xx': 5, '3xx': 0, '4xx': 1, '5xx': 2 };
const listener = {
  name: 'port 80',
  binds: ['198.51.100.1:80'],
  answers,
  openConnections: 7,
  refusedConnections: 3,
};

it('the counters of HAProxy have the numbers of their listeners and backends', () => {
  const text = [
    '# pxname,svname,scur,econ,eresp,act,bck,lbtot,hrsp_1xx,hrsp_2xx,hrsp_3xx,hrsp_4xx,hrsp_5xx,rtime,dcon,dses,',
    'l1,FRONTEND,7,,,,,,0,5,0,1,2,,2,1,',
    'b12,BACKEND,1,4,1,2,0,3,0,3,0,0,0,40,,,',
    'none,BACKEND,0,0,0,0,0,0,0,0,0,9,0,0,,,',
    '',
  ].join('\n');
  const { listeners, backends } = parseCounters(text);
  assert.deepEqual([...listeners], [[1, { answers, openConnections: 7, refusedConnections: 3 }]]);
  const own = { ...answers, '2xx': 3, '4xx': 0, '5xx': 0 };
  assert.deepEqual(
    [...backends],
    [[12, { answers: own, openRequests: 1, errors: 5, responseMs: 40, realServers: 2 }]],
  );
});

it('a backend has the weights of its servers, if they differ', () => {
  const counters = { answers, openRequests: 1, errors: 0, responseMs: 5, realServers: 2 };
  const allocation = {
    key: 'a',
    name: 'Service a/b:80',
    lines: [],
    slots: ['10.8.0.1:80', undefined, '10.8.0.2:80'],
  };
  const { backends } = attachNamesToCounters(
    {
      configuration: { listeners: [], conditionLists: [], backends: [] },
      allocations: [
        { ...allocation, weights: { '10.8.0.2:80': 0 } },
        { ...allocation, name: 'Service a/c:80' },
      ],
    },
    { listeners: new Map(), backends: new Map([1, 2].map((number) => [number, counters])) },
  );
  assert.deepEqual(
    backends.map(({ weights }) => weights),
    [{ '10.8.0.1:80': 1, '10.8.0.2:80': 0 }, undefined],
  );
});

describe('a limit that refuses connections is named', () => {
  const before = { listeners: [{ ...listener, refusedConnections: 2 }] };
  const find = (limit: number | undefined, last = before) =>
    describeReachedLimits({ listeners: [listener] }, last, new Map([[listener.name, limit]]));

  it('while it does', () => {
    assert.deepEqual(find(7), ['port 80 is full: it has 7 connections, and requests.maxConnections is 7.']);
    assert.deepEqual(find(undefined), [
      'port 80 refuses connections of clients that have more than --max-connections-per-client.',
    ]);
  });

  it('and no longer', () => assert.deepEqual(find(7, { listeners: [listener] }), []));
});

it('metrics say what the report does, and nothing before the first one', async () => {
  let report: SwitchReport | undefined;
  const metrics = createSwitchMetrics(
    () => Promise.resolve(report),
    () => 0,
  );
  const read = async () => {
    let text = '';
    for await (const part of metrics.text()) text += part;
    return text;
  };
  assert.match(await read(), /^lvs_switch_ready 0$/m);
  report = {
    pid: 1,
    updatedAt: '2026-01-02T03:04:05Z',
    isServing: true,
    listeners: [listener],
    backends: [
      { name: 'RealServer a/b:80', answers, openRequests: 1, errors: 2, responseMs: 50, realServers: 3 },
    ],
    changes: { Live: 4, Reload: 1, Start: 1 },
    oldWorkers: 2,
    certificates: [{ secret: 'a/b', startsAt: '1970-01-01T00:00:30Z', expiresAt: '1970-01-01T00:01:00Z' }],
    problems: ['one'],
  };
  const text = await read();
  for (const line of [
    'lvs_switch_ready 1',
    'lvs_switch_requests_total{listener="port 80",code="2xx"} 5',
    'lvs_switch_open_connections{listener="port 80"} 7',
    'lvs_switch_refused_connections_total{listener="port 80"} 3',
    'lvs_switch_backend_requests_total{backend="RealServer a/b:80",code="5xx"} 2',
    'lvs_switch_backend_open_requests{backend="RealServer a/b:80"} 1',
    'lvs_switch_backend_errors_total{backend="RealServer a/b:80"} 2',
    'lvs_switch_backend_response_seconds{backend="RealServer a/b:80"} 0.05',
    'lvs_switch_backend_real_servers{backend="RealServer a/b:80"} 3',
    'lvs_switch_changes_total{change="Live"} 4',
    'lvs_switch_old_workers 2',
    'lvs_switch_problems 1',
    'lvs_switch_certificate_start_timestamp_seconds{secret="a/b"} 30',
    'lvs_switch_certificate_expiry_timestamp_seconds{secret="a/b"} 60',
  ])
    assert.ok(text.split('\n').includes(line), `${line}\nin\n${text}`);
});

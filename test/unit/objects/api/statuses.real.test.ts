import assert from 'node:assert/strict';
import { it } from 'node:test';
import {
  withRealServerSummaries,
  withVirtualServiceSummaries,
  parseResource,
  readRealServerStatus,
  readVirtualServiceStatus,
} from '#api';
import { kindDescriptions } from '../../../../src/objects/api/kinds.ts';
import { onRealServer } from '../../../apiserver/environment.ts';
import { admit, admitStatus } from './api-server.ts';
import { addressPool, director, realServer, virtualService } from './objects.ts';
import {
  directorStatus,
  poolStatus,
  ready,
  realServerStatus,
  time,
  virtualServiceStatus,
} from './status-objects.ts';

onRealServer(
  'an API server',
  (server) => {
    const withStatus = (object: unknown, status: object): unknown => ({ ...Object(object), status });
    for (const [kind, object] of [
      [
        'VirtualService',
        withStatus(
          virtualService(),
          withVirtualServiceSummaries(readVirtualServiceStatus({ status: virtualServiceStatus })),
        ),
      ],
      [
        'RealServer',
        withStatus(realServer(), withRealServerSummaries(readRealServerStatus({ status: realServerStatus }))),
      ],
      ['AddressPool', withStatus(addressPool(), poolStatus)],
      ['Director', withStatus(director(), directorStatus)],
    ] as const) {
      it(`keeps every field of the status of a ${kind}`, async () => {
        const { stored, problems } = await admitStatus(server, object);
        assert.deepEqual(problems, []);
        assert.deepEqual(Object(stored).status, Object(object).status);
      });
    }

    for (const { kind, status } of kindDescriptions) {
      // A BGPPeer has no condition Ready; see test/chart/kstatus.test.ts.
      if (status === undefined || kind === 'BGPPeer') continue;
      it(`begins the status of a ${kind} with Ready=Unknown, which our reader understands`, async () => {
        const object = {
          VirtualService: virtualService(),
          RealServer: realServer(),
          AddressPool: addressPool(),
          Director: director(),
        }[kind];
        const result = parseResource((await admit(server, object)).stored);
        assert.ok(result.ok && 'status' in result.resource);
        const { conditions, observedGeneration } = readVirtualServiceStatus({
          status: result.resource.status ?? {},
        });
        assert.deepEqual(
          conditions.map(({ type, status: value, reason }) => [type, value, reason]),
          [['Ready', 'Unknown', 'Pending']],
        );
        assert.equal(observedGeneration, undefined);
      });
    }

    const bad: readonly [what: string, object: unknown][] = [
      ['an address that is none', withStatus(virtualService(), { addresses: [{ ip: 'web', since: time }] })],
      [
        'an address twice',
        withStatus(virtualService(), {
          addresses: [
            { ip: '192.0.2.1', since: time },
            { ip: '192.0.2.1', since: time },
          ],
        }),
      ],
      ['a port of 0', withStatus(virtualService(), { ports: [{ protocol: 'TCP', port: 0 }] })],
      ['an unknown field', withStatus(virtualService(), { vips: [] })],
      ['a condition twice', withStatus(virtualService(), { conditions: [ready, ready] })],
      [
        'a phase that is none',
        withStatus(realServer(), { endpoints: [{ address: '198.51.100.1', phase: 'Up' }] }),
      ],
      [
        '51 endpoints',
        withStatus(realServer(), {
          endpoints: Array.from({ length: 51 }, (_, index) => ({
            address: `198.51.100.${index}`,
            phase: 'Serving',
          })),
        }),
      ],
      [
        'a number of addresses',
        withStatus(addressPool(), { counts: { addresses: 1, allocated: 0, released: 0 } }),
      ],
      [
        'a resource version that is no number',
        withStatus(director(), { programmedThrough: { realServers: 'x' } }),
      ],
      [
        '201 drains',
        withStatus(director(), { drains: Array.from({ length: 201 }, () => directorStatus.drains[0]) }),
      ],
    ];
    for (const [what, object] of bad) {
      it(`refuses a status with ${what}`, async () =>
        assert.ok((await admitStatus(server, object)).problems.length > 0));
    }
  },
  { isShared: true },
);

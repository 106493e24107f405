import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import {
  withRealServerSummaries,
  withVirtualServiceSummaries,
  readAddressPoolStatus,
  readDirectorStatus,
  readRealServerStatus,
  readVirtualServiceStatus,
} from '#api';
import {
  directorStatus,
  poolStatus,
  ready,
  realServerStatus,
  time,
  virtualServiceStatus,
} from './status-objects.ts';

describe('a status', () => {
  it('of a VirtualService is read back as it was written', () => {
    assert.deepEqual(readVirtualServiceStatus({ status: virtualServiceStatus }), virtualServiceStatus);
  });
  it('of a RealServer', () => {
    assert.deepEqual(readRealServerStatus({ status: realServerStatus }), realServerStatus);
  });
  it('of an AddressPool', () => {
    assert.deepEqual(readAddressPoolStatus({ status: poolStatus }), poolStatus);
  });
  it('of a Director', () => {
    const status = {
      ...directorStatus,
      releasing: ['192.0.2.9'],
      warnings: [],
      addressRoles: [{ ip: '192.0.2.10', role: 'Standby' }],
    };
    assert.deepEqual(readDirectorStatus({ status }), status);
  });

  it('that nobody has written has empty lists', () => {
    assert.deepEqual(readVirtualServiceStatus({}), { addresses: [], ports: [], conditions: [] });
    assert.deepEqual(readDirectorStatus({}).releasing, []);
  });

  it('loses what is malformed and nothing else', () => {
    const status = {
      ...virtualServiceStatus,
      observedGeneration: '3',
      addresses: [{ ip: '192.0.2.010', since: time }, null, virtualServiceStatus.addresses[1]],
      ports: { port: 80 },
      counts: { realServers: 3 },
      conditions: [{ ...ready, status: 'Maybe' }, ready],
    };
    assert.deepEqual(readVirtualServiceStatus({ status }), {
      addresses: [virtualServiceStatus.addresses[1]],
      ports: [],
      conditions: [ready],
    });
  });

  it('of a later version is read without what is new', () => {
    const status = {
      ...virtualServiceStatus,
      announcedBy: 'node-a',
      conditions: [{ ...ready, severity: 1 }],
    };
    assert.deepEqual(readVirtualServiceStatus({ status }), virtualServiceStatus);
  });

  it('never makes a reader throw', async () => {
    const readers = [
      readVirtualServiceStatus,
      readRealServerStatus,
      readAddressPoolStatus,
      readDirectorStatus,
    ];
    await fc.assert(
      fc.property(fc.object({ maxDepth: 4, withNullPrototype: true }), fc.anything(), (status, anything) => {
        for (const read of readers) {
          assert.deepEqual(read({ status }).conditions, []);
          read({ status: { conditions: [anything], counts: anything, addresses: anything } });
        }
      }),
    );
  });
});

describe('the texts for columns', () => {
  it('say addresses, ports and shares', () => {
    const { addressList, portList, realServersReady, directorsReady } = withVirtualServiceSummaries(
      readVirtualServiceStatus({ status: virtualServiceStatus }),
    );
    assert.deepEqual(
      [addressList, portList, realServersReady, directorsReady],
      ['192.0.2.10,2001:db8::10', '80/TCP,10000-20000/UDP', '2/3', '1/2'],
    );
    assert.equal(
      withRealServerSummaries(readRealServerStatus({ status: realServerStatus })).endpointsReady,
      '2/3',
    );
  });

  it('name a protocol once for the ports that it belongs to', () => {
    const ports = [
      { protocol: 'TCP', port: 80 },
      { protocol: 'TCP', port: 443 },
      { protocol: 'UDP', port: 53 },
      { protocol: 'TCP', port: 53 },
    ];
    const { portList } = withVirtualServiceSummaries(readVirtualServiceStatus({ status: { ports } }));
    assert.equal(portList, '80,443/TCP,53/UDP,53/TCP');
  });

  it('fit their fields at their longest', () => {
    const ip = (index: number) => `2001:db8:ffff:ffff:ffff:ffff:ffff:${(0xf000 + index).toString(16)}`;
    const status = withVirtualServiceSummaries(
      readVirtualServiceStatus({
        status: {
          addresses: Array.from({ length: 16 }, (_, index) => ({ ip: ip(index), since: time })),
          ports: Array.from({ length: 64 }, (_, index) => ({
            protocol: index % 2 === 0 ? 'SCTP' : 'UDP',
            port: 10_000 + index,
            endPort: 20_000 + index,
          })),
          counts: { realServers: 1e9, serving: 1e9, draining: 0, directors: 1e9, programmed: 1e9 },
        },
      }),
    );
    assert.equal(status.addresses.length, 16);
    assert.equal(status.ports.length, 64);
    assert.deepEqual(readVirtualServiceStatus({ status }), status);
  });
});

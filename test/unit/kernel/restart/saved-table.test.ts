import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import { describe, it } from 'node:test';
import { parseIpAddress } from '#base';
import type { ObservedVirtualService, RealServerConfig } from '#ipvs';
import { emptyPacketRules } from '#host-network';
import {
  formatSavedTable,
  readSavedTable,
  savedTableFile,
  type SavedTable,
} from '../../../../src/kernel/restart/saved-table.ts';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';

const vip = parseIpAddress('192.0.2.10');
const config: RealServerConfig = {
  forwarding: 'TUN',
  weight: 0,
  upperThreshold: 0,
  lowerThreshold: 0,
  tunnel: { type: 'GUE', port: 6080, checksum: 'None' },
};
const service: ObservedVirtualService = {
  key: { kind: 'address', protocol: 'TCP', vip, port: 80 },
  config: {
    scheduler: 'wlc',
    flags: 0x4c000000,
    persistenceTimeoutSeconds: 0,
    persistencePrefixLength: 32,
    persistenceEngine: undefined,
  },
  stats: undefined,
  realServers: new Map([
    [
      '10.0.0.1:80',
      {
        key: { rip: parseIpAddress('10.0.0.1'), port: 80 },
        config,
        connections: { active: 1, inactive: 2, persistent: 0 },
        stats: undefined,
      },
    ],
  ]),
};
const table: SavedTable = {
  services: [service],
  vips: [{ vip, device: 'eth0', announce: true }],
  packetRules: { ...emptyPacketRules, vips: [vip] },
  sysctls: new Map([['net/ipv4/ip_forward', '1']]),
  netfilterBackend: 'auto',
  sysctlRoot: '/proc/sys',
  asksNetwork: true,
};

function save(folder: string, saved = table): string {
  const file = path.join(folder, savedTableFile);
  writeFileSync(file, [...formatSavedTable(saved, 'manifests/')].join(''));
  return file;
}

describe('the saved table', () => {
  it('comes back as the operations that make it again', () => {
    using folder = temporaryFolder();
    save(folder.path);
    const read = readSavedTable(folder.path, 'manifests/');
    assert.ok(read.kind === 'Table');
    assert.deepEqual(read.service, service.key);
    const { operationChunks, ...rest } = read.parse();
    const { services: _, ...surroundings } = table;
    assert.deepEqual(rest, surroundings);
    // A field without a value is absent in JSON.
    const { persistenceEngine: __, ...serviceConfig } = service.config;
    assert.deepEqual([...operationChunks].flat(), [
      { type: 'addVirtualService', service: service.key, config: serviceConfig },
      { type: 'addRealServer', service: service.key, realServer: { rip: '10.0.0.1', port: 80 }, config },
    ]);
  });

  it('keeps the order of real servers, whichever of them are configured alike', () => {
    using folder = temporaryFolder();
    const [server = assert.fail()] = service.realServers.values();
    const servers = [1, 1, 0, 1].map((weight, port) => ({
      ...server,
      key: { ...server.key, port },
      config: { ...config, weight },
    }));
    const realServers = new Map(servers.map((one) => [`10.0.0.1:${one.key.port}`, one]));
    save(folder.path, { ...table, services: [{ ...service, realServers }] });
    const read = readSavedTable(folder.path, 'manifests/');
    assert.ok(read.kind === 'Table');
    assert.deepEqual(
      [...read.parse().operationChunks].flat().slice(1),
      servers.map((one) => ({
        type: 'addRealServer',
        service: service.key,
        realServer: one.key,
        config: one.config,
      })),
    );
  });

  it('is of no use to a director that was told something else, and says of which host it is', () => {
    using folder = temporaryFolder();
    const file = save(folder.path);
    assert.deepEqual(readSavedTable(folder.path, 'others/'), { kind: 'Foreign' });
    const { host } = JSON.parse(readFileSync(file, 'utf8').split('\n')[0] ?? '') as { readonly host: string };
    assert.equal(host, hostname());
  });

  it('is of no use if any part of it has changed or is missing', () => {
    using folder = temporaryFolder();
    const file = save(folder.path);
    const text = readFileSync(file, 'utf8');
    for (const damaged of [
      '',
      text.slice(0, 20),
      text.slice(0, -5),
      text.replace('"weight":0', '"weight":9'),
    ]) {
      writeFileSync(file, damaged);
      const read = readSavedTable(folder.path, 'manifests/');
      assert.match(read.kind === 'Unreadable' ? read.reason : '', /^is damaged: /, damaged);
    }
  });

  it('need not be there', () => {
    using folder = temporaryFolder();
    assert.equal(readSavedTable(folder.path, 'manifests/').kind, 'None');
  });
});

/**
 * What the product writes for HAProxy and keepalived, for the files of `configurations/`. After an intended change, run
 * `node test/unit/golden/configurations.ts` and read the diff.
 */
import { globSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { rootCertificates } from 'node:tls';
import { parseResource } from '#api';
import { makeCertificate } from '#http-server';
import { formatKeepalivedConfiguration } from '../../../src/redundancy/failover/keepalived/keepalived-configuration.ts';
import { groupResources, readManifestPaths } from '#manifests';
import { formatCertificateLists } from '../../../src/l7/switch/configuration/certificate-list.ts';
import { formatConfiguration } from '../../../src/l7/switch/configuration/configuration.ts';
import { listEntries } from '../../../src/l7/switch/configuration/route-map.ts';
import { translateFolder } from '#switch';

export const goldenFolder = 'test/unit/golden/configurations';

export const haproxySettings = {
  socket: '/run/haproxy.sock',
  uid: 65_534,
  maxConnections: 1000,
  maxConnectionsOfClient: 100,
  handOverKey: '0'.repeat(32),
  log: { port: 40_000, hasAll: false },
  hasSessionKeys: false,
  socketFolder: '/run',
};

/** The Secrets that the examples name. */
function makeSecrets() {
  return ['cafe', 'orders', 'pages'].map((name) => {
    const { cert, key } = makeCertificate(
      `${name}.example.org`,
      Date.parse('2026-01-01'),
      Buffer.alloc(8, 1),
    );
    const stringData = { 'tls.crt': cert, 'tls.key': key };
    return parseResource({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name },
      type: 'kubernetes.io/tls',
      stringData,
    });
  });
}

/** For each example of the L7 switch: its name, and the files that HAProxy gets. */
export function listHaproxyFiles() {
  const secrets = makeSecrets();
  return [...globSync('examples/switch/*.yaml'), 'test/unit/golden/every-feature.yaml'].map((file) => {
    const { objects } = readManifestPaths(['examples/standalone/address-pool.yaml', file]);
    const desired = translateFolder({
      ...groupResources([...objects.values(), ...secrets]),
      ownAddresses: ['198.51.100.1'],
      systemCaCertificates: `${rootCertificates[0]}\n`,
      allocations: [],
    });
    const configuration = formatConfiguration(desired.configuration, haproxySettings, 'golden');
    const certificateLists = formatCertificateLists(desired.configuration.listeners);
    return {
      name: path.basename(file, '.yaml'),
      files: {
        ...desired,
        configuration,
        certificateLists,
        sessionKeys: new Map(),
        routeMapEntries: listEntries(desired.rows),
        description: [],
      },
    };
  });
}

/** By name. */
export function listKeepalivedFiles() {
  const failover = { virtualRouterId: 77, advertMilliseconds: 250, ttlCheck: 'Auto' };
  const own = { device: 'eth0', ip: '192.0.2.2', network: '192.0.2.0/24', others: ['192.0.2.3'] };
  const on = (...addresses) => addresses.map((ip) => ({ ip, device: 'eth0' }));
  const shared = { virtualRouterId: 77, isPreferred: false, addresses: on('192.0.2.10', '2001:db8::10') };
  const home = {
    virtualRouterId: 79,
    isPreferred: true,
    addresses: [...on('192.0.2.11'), { ip: '203.0.113.11', device: 'eth1' }],
  };
  const preference = { virtualRouterId: 205, priority: 150, preempts: true };
  const heartbeatFiles = {
    alive: '/run/beat',
    preempt: '/run/steady',
    healthy: '/run/whole',
    weightPrefix: '/run/weight-',
  };
  const routed = {
    virtualRouterId: 78,
    others: ['203.0.113.3'],
    commands: { keep: '/run/keep', limit: '/run/limit' },
  };
  return {
    preferred: formatKeepalivedConfiguration(failover, own, [{ ...shared, preference }], heartbeatFiles),
    pair: formatKeepalivedConfiguration(failover, own, [shared], heartbeatFiles),
    'spread-and-routed': formatKeepalivedConfiguration(failover, own, [shared, home], heartbeatFiles, routed),
  };
}

/** By file name. */
export function listGoldenTexts() {
  return new Map([
    ...listHaproxyFiles().flatMap(({ name, files: { configuration, routeMapEntries, certificateLists } }) => [
      // The name of the file is a hash of CA certificates that come with Node.js.
      [`${name}.haproxy.cfg`, configuration.replaceAll(/[0-9a-f]+\.pem/g, 'HASH.pem')],
      [
        `${name}.routes.map`,
        [
          ...routeMapEntries.map((entry) => `${entry.join(' ')}\n`).toSorted(),
          ...certificateLists.values(),
        ].join(''),
      ],
    ]),
    ...Object.entries(listKeepalivedFiles()).map(([name, text]) => [`${name}.keepalived.conf`, text]),
  ]);
}

if (process.argv[1]?.endsWith('golden/configurations.ts') === true)
  for (const [name, text] of listGoldenTexts()) writeFileSync(path.join(goldenFolder, name), text);

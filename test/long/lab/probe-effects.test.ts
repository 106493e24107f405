/** What plain TCP checks do to a database. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { it } from 'node:test';
import { readStatus, sleep } from '../../kernel/director-eyes.ts';
import { file, objectText, realServer, virtualService } from '../../kernel/director-objects.ts';
import { LabDirector } from '../../lab/director-process.ts';
import { mariaDbRoot } from '../../lab/example-servers.ts';
import { layOutNetwork } from '../../lab/network.ts';

it('MariaDB with the settings of the guide admits a director that has only probed it', async (t) => {
  const network = await layOutNetwork({ realServers: 1 });
  t.after(() => network.remove());
  const [{ client }, [server], vip] = [network, network.realServers, network.vip4(0)];
  writeFileSync('/tmp/hosts', '127.0.0.1 localhost lab\n198.51.100.1 director\n');
  await client.check(['mount', '--bind', '/tmp/hosts', '/etc/hosts']);
  await client.check([
    'mount',
    '-t',
    'overlay',
    '-o',
    `lowerdir=/usr:${resolve(mariaDbRoot)}/usr`,
    'none',
    '/usr',
  ]);
  const [ofGuide] = /\[mysqld\][^`]*/.exec(readFileSync('docs/guides/health-checks.md', 'utf8'));
  const logs = { 3306: '', 3307: '' };
  for (const [port, settings] of [
    [3306, ofGuide],
    [3307, '[mysqld]\n'],
  ]) {
    mkdirSync(`/tmp/${port}`);
    const small =
      'user=root skip-grant-tables skip-innodb default-storage-engine=MyISAM key-buffer-size=1M aria-pagecache-buffer-size=1M';
    writeFileSync(
      `/tmp/${port}.cnf`,
      settings + `${small} port=${port} datadir=/tmp/${port} socket=/tmp/${port}/s`.replaceAll(' ', '\n'),
    );
    server
      .spawn(['mariadbd', `--defaults-file=/tmp/${port}.cnf`])
      .stderr.on('data', (text) => (logs[port] += text));
  }
  const manifest = file(
    objectText('AddressPool', 'all', {
      addresses: [vip],
      namespaces: ['default'],
      realServerCIDRs: ['198.51.100.0/24'],
    }),
    virtualService('db', vip, {
      ports: [3306, 3307].map((port) => ({ name: `p${port}`, port })),
      forwarding: { sourceNAT: true },
      healthCheck: { tcp: {}, intervalSeconds: 1 },
    }),
    realServer('db', server.rip4),
  );
  const director = new LabDirector(network.director, { 'all.yaml': manifest });
  await director.start();
  await sleep(130_000);
  const query = (port: number) =>
    client.run(['mariadb', '--no-defaults', '--skip-ssl', '-h', vip, `-P${port}`, '-Ne', 'select 42']);
  assert.equal((await query(3306)).stdout, '42\n');
  assert.doesNotMatch(logs[3306], /Aborted connection/);
  assert.match((await query(3307)).stderr, /1129.*blocked/, 'the control');
  assert.match(JSON.stringify(readStatus(director)), /CheckMayBlockDirector/);
});

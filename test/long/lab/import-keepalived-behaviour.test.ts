/** Debian's samples, moved to the addresses of the lab. Their scripts are not run, and they send no mail. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { compareBehaviour } from '../../unit/admin/import/behaviour/compare-behaviour.ts';
import { page, type Scenario } from '../../unit/admin/import/behaviour/site.ts';
import { keepalivedSamples } from '../../unit/admin/import/keepalived-samples.ts';
import { pairGateway } from '../../kernel/director-pair.ts';

const vip = '192.0.2.150';
const instance = `vrrp_instance one {
  interface eth0
  virtual_router_id 51
  priority 100
  virtual_ipaddress {
    ${vip}
    ${pairGateway} dev eth1
  }
}
`;
const usual = {
  services: [],
  vips: [vip],
  ports: [],
  isDirect: false,
  failure: 'silence',
  briefMs: 6000,
  intervalMs: 6000,
  detectionMs: 28_000,
} as const;

function relocate(name: string): string {
  return readFileSync(join(keepalivedSamples, `keepalived.conf.${name}`), 'utf8')
    .replaceAll(/^\s*smtp_server.*/gm, '')
    .replaceAll(/(notify_\w+).*/g, '$1 /bin/true')
    .replaceAll(/digest \w+/g, `digest ${hash('md5', page)}`)
    .replaceAll(/virtual_server [\d.]+/g, `virtual_server ${vip}`)
    .replaceAll(/real_server [\d.]+/g, 'real_server 198.51.100.11')
    .replaceAll('192.168.200.', '192.0.2.')
    .replaceAll('192.168.201.', '198.51.100.');
}

function onPair(text: string): Scenario['configure'] {
  return (host) =>
    host === 0 ? text : text.replaceAll('priority 100', 'priority 90').replaceAll('MASTER', 'BACKUP');
}

function inhibit(): Scenario {
  const configure = onPair(instance + relocate('inhibit'));
  return { ...usual, configure, services: [{ vip, port: 1358 }], ports: [1358] };
}

it('keepalived.conf.inhibit, on hosts with expire_quiescent_template=1', async () => {
  const sysctls = { 'net/ipv4/vs/expire_quiescent_template': 1 };
  const { theirs, differences, counted } = await compareBehaviour({ ...inhibit(), sysctls });
  assert.deepEqual({ differences, counted }, { differences: [], counted: [] });
  assert.equal(typeof theirs.get('a long failure takes it out'), 'number');
});

it('keepalived.conf.vrrp.sync', async () => {
  const vips = ['192.0.2.18', '192.0.2.19', '192.0.2.24'];
  const scenario = { ...usual, configure: onPair(relocate('vrrp.sync')), vips, isDirect: true };
  const { theirs, differences, counted } = await compareBehaviour(scenario);
  assert.deepEqual({ differences, counted }, { differences: [], counted: [] });
  assert.equal(String(theirs.get('the first director dies')).match(/ on director2/g)?.length, vips.length);
});

// vrrp_strict cannot be the control, because the lab's kernel rejects the nftables rules that keepalived makes for it.
it('control: keepalived.conf.inhibit differs without that sysctl, and the import counts it', async () => {
  const { differences, counted } = await compareBehaviour(inhibit());
  assert.match(differences.join('\n'), /^a long failure takes it out: never under keepalived, but \d+$/m);
  assert.match(counted.join('\n'), /persistent clients of a failed server/);
});

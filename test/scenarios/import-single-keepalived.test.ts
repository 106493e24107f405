/** A keepalived without a partner, whose vrrp_instance only brings up its addresses. */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { LabDirector, productFile } from '../lab/director-process.ts';
import { until } from '../support/until.ts';
import { layOutHosts } from '../upgrade/outcomes/hosts.ts';

const [vip, gateway] = ['192.0.2.13', '198.51.100.254'];
const source = `vrrp_script alive { script "/bin/true" }
vrrp_instance only {
  interface eth0
  virtual_router_id 51
  track_script { alive }
  notify_master /bin/true
  virtual_ipaddress {
    ${vip}/24
    ${gateway}/24 dev eth1
  }
}
virtual_server ${vip} 80 {
  lb_kind NAT
  protocol TCP
  real_server 198.51.100.11 80 {
  }
}`;

test('--directors with one address gives a director that holds the VIP and the gateway', async (context) => {
  const { network, isServed } = await layOutHosts(context);
  await network.realServers[0].ip([`route replace default via ${gateway}`]);
  const folder = mkdtempSync('/tmp/import-');
  writeFileSync(`${folder}.conf`, source);
  const run = (...flags: string[]) =>
    network.director.run([process.execPath, productFile, 'import', 'keepalived', `${folder}.conf`, ...flags]);
  assert.match((await run()).stderr, /no partner, give --directors only its own address/);

  const { code, stderr } = await run('--directors', '192.0.2.1', '--output', folder);
  assert.equal(code, 0, stderr);
  assert.match(stderr, /gets no failover/);
  assert.match(stderr, /not imported: notify_master/);
  assert.match(stderr, /changed: If "eth1" has no address in the subnet of 198\.51\.100\.254/);
  const manifests = readdirSync(`${folder}/manifests`).map((name) => [
    name,
    readFileSync(`${folder}/manifests/${name}`, 'utf8'),
  ]);
  const flags = ['--config', `${folder}/director.yaml`];
  const director = new LabDirector(network.director, Object.fromEntries(manifests), flags);
  context.after(() => director.kill());
  await director.start();
  await until('a client is served', () => isServed(vip), { seen: () => director.log });
});

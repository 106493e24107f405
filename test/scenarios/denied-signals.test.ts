/** A director beside keepalived's container, with signals that fail as under a strict AppArmor profile. */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { it } from 'node:test';
import { configFlags, hasStatus, readStatus, sleep } from '../kernel/director-eyes.ts';
import { file, objectText, realServer, virtualService } from '../kernel/director-objects.ts';
import { LabDirector } from '../lab/director-process.ts';
import { LabKeepalived } from '../lab/keepalived-container.ts';
import { layOutNetwork } from '../lab/network.ts';
import { until } from '../support/until.ts';

const preload = `const { kill } = process;
process.kill = (...given) => {
  const mode = require('node:fs').readFileSync('/tmp/signals', 'utf8');
  if (mode === 'denied') throw Object.assign(new Error('kill EACCES'), { code: 'EACCES' });
  return mode === 'lost' || kill(...given);
};`;

it('failed signals and writes reach the status, and are made up for', async (t) => {
  const network = await layOutNetwork({ realServers: 1 });
  const flags = configFlags({ keepalived: 'Wait', failover: { directors: ['192.0.2.1', '192.0.2.2'] } });
  const pool = { addresses: ['192.0.2.0/24'], namespaces: ['default'], realServerCIDRs: ['198.51.100.0/24'] };
  const director = new LabDirector(
    network.director,
    { 'pool.yaml': objectText('AddressPool', 'all', pool) },
    flags,
  );
  const keepalived = new LabKeepalived(director);
  t.after(() => keepalived.stop().then(() => network.remove()));
  const add = (name: string, vip: string) =>
    director.write(
      `${name}.yaml`,
      file(virtualService(name, vip), realServer(name, network.realServers[0].rip4)),
    );
  const read = () => (hasStatus(director) ? JSON.stringify(readStatus(director)) : '');
  const says = (text: RegExp) =>
    until(`the status has ${text}`, () => text.test(read()), {
      timeoutMs: 90_000,
      intervalMs: 500,
      seen: read,
    });
  const isReady = () => readStatus(director).virtualServices.some(({ ready }) => ready);
  const start = () => director.spawn({ NODE_OPTIONS: '--require=/tmp/signals.cjs' });
  writeFileSync('/tmp/signals.cjs', preload);
  keepalived.start();

  writeFileSync('/tmp/signals', 'lost');
  start();
  add('web', network.vip4(0));
  await says(/"Electing"/);
  await says(/"NoElection","message":"keepalived's VRRP process does not run/);
  assert.equal(isReady(), false);

  writeFileSync('/tmp/signals', 'denied');
  const obstacle = `${director.stateDirectory}/last-good.json.soon`;
  mkdirSync(obstacle);
  add('mail', network.vip4(1));
  await says(/last-good.json \(EISDIR\)/);
  rmSync(obstacle, { recursive: true });
  await says(/^(?!.*EISDIR)/);
  await director.kill();
  start();
  await sleep(10_000);
  await says(
    new RegExp(
      `^(?=.*"pid":${director.pid},).*"NoElection","message":"SIGHUP cannot be sent to keepalived .EACCES`,
    ),
  );
  assert.equal(isReady(), false);

  writeFileSync('/tmp/signals', 'allowed');
  await until(
    'it has the VIP',
    async () => (await network.director.run(['ip', 'address'])).stdout.includes(`${network.vip4(1)}/`),
    { intervalMs: 1000 },
  );
  await until('the services are ready', isReady);
});

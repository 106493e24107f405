/** The image's iptables writes our rules, and the node's 1.8.7 saves and restores them. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { renderRuleTables } from '#host-network/pure';
import {
  fromPortableTables,
  withoutFragileMatches,
} from '../../../src/kernel/host-network/rules/older-iptables.ts';
import { formatRestore, parseSavedRules } from '../../../src/kernel/host-network/rules/saved-rules.ts';
import { readStatus, sleep } from '../../kernel/director-eyes.ts';
import { everyRule } from '../../kernel/every-rule.ts';
import type { LabHost } from '../../lab/host.ts';
import { iptablesOf } from '../../lab/other-iptables.ts';
import { Moves } from '../../site/moves.ts';
import { countLost } from '../../site/streams.ts';
import { layOutHosts } from '../../upgrade/outcomes/hosts.ts';

const [older, image] = [iptablesOf('older'), iptablesOf('image')];
const commands = { IPv4: 'iptables', IPv6: 'ip6tables' } as const;

async function saveAndRestore(host: LabHost, command: string, ...flags: readonly string[]): Promise<void> {
  const input = await host.check([...older, `${command}-save`, ...flags]);
  await host.check([...older, command, '-S']);
  await host.check([...older, `${command}-restore`], { input });
}

for (const [family, command] of Object.entries(commands))
  test(`${family} rules lose only their marks, and the node's own traffic is treated as before`, async (t) => {
    const { network, sockets } = await layOutHosts(t);
    const { director, client, realServers } = network;
    const [node, server] =
      family === 'IPv4'
        ? [director.uplink.ip4, realServers[0].rip4]
        : [director.uplink.ip6, realServers[0].rip6];
    await sockets.serve(director, 'TCP', 80);
    const ask = () =>
      Promise.all(
        [node, server].map(async (ip) => (await sockets.ask(client, ip, 80, { timeoutMs: 3000 })).server),
      );
    const write = (tables) =>
      director.check([...image, `${command}-restore`], { input: formatRestore(tables, new Map()) });
    const tables = renderRuleTables(everyRule(), family, true);
    await write(tables);
    await saveAndRestore(director, command);
    const left = parseSavedRules(await director.check([...image, `${command}-save`]));
    assert.equal(formatRestore(withoutFragileMatches(tables), left), undefined);
    assert.deepEqual(await ask(), ['director', 'server1']);
    await director.check([
      'sh',
      '-ec',
      `${command} -A INPUT -p tcp -j DROP; ${command} -P FORWARD DROP; ${command} -P INPUT DROP`,
    ]);
    assert.deepEqual(await ask(), [undefined, undefined]);

    await write(fromPortableTables(tables));
    const control = await saveAndRestore(director, command).then(ask, () => 'refused');
    assert.notDeepEqual(control, ['director', 'server1'], 'negative control: the rules of 0.4.0');
  });

test('a sync of network policies every two seconds costs no connection and raises no alarm', async (t) => {
  mkdirSync('/tmp/image');
  for (const name of Object.values(commands).flatMap((one) => [one, `${one}-save`, `${one}-restore`]))
    writeFileSync(
      `/tmp/image/${name}`,
      `#!/bin/sh\nexec ${image.map((word) => `'${word}'`).join(' ')} ${name} "$@"\n`,
      { mode: 0o755 },
    );
  process.env['PATH'] = `/tmp/image:${process.env['PATH']}`;
  const moves = await Moves.layOut('SNAT firewall=ufw', 2);
  const { site } = moves;
  t.after(() => site.remove());
  await site.start(undefined, { gatewayAddresses: [] });
  const [master] = await site.roles(moves.vips[0]);
  await sleep(10_000);
  const streams = await moves.open(3);
  for (let sync = 0; sync < 10; sync++) {
    if (sync === 5) await site.drain(master);
    for (const { host } of site.directors)
      for (const command of Object.values(commands)) await saveAndRestore(host, command, '-t', 'filter');
    assert.equal(await countLost([...streams, ...(await moves.open(1))]), 0);
    await sleep(2000);
  }
  for (const director of site.directors) {
    assert.match(await director.host.check(['iptables-save', '-t', 'filter']), /v1\.8\.1\d[^]*-m mark /);
    assert.deepEqual(readStatus(director).problems, []);
    assert.equal(readStatus(director).counters.driftRepairs, 0);
  }
});

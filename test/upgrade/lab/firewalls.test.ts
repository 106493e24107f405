/**
 * 0.5.0 closed a port because of another service's allow-list, or of somebody else's ban. exceptions.ts takes no entry
 * that opens anything beside either, so this test shows that their own clients stay out in every step.
 */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { file, labPool, realServer, virtualService } from '../../kernel/director-objects.ts';
import { iptables } from '../../kernel/planned-move.ts';
import { LabDirector, productFile } from '../../lab/director-process.ts';
import { layOutHosts, startAll } from '../outcomes/hosts.ts';
import { locateRelease } from '../releases.ts';
import { testedReleases } from '../tested-releases.ts';

const clients = { office: '192.0.2.201', stranger: '192.0.2.202', banned: '192.0.2.203' };
const vips = { web: '192.0.2.150', admin: '192.0.2.151' };

const servedToday = ['office at web', 'office at admin', 'stranger at web'];

for (const release of testedReleases('4448d51'))
  it(`after an upgrade from ${release}, no port is closed for the sake of others, and a rollback leaves no rule`, async (context) => {
    const servedByRelease = ['4448d51', '553a870'].includes(release) ? ['office at admin'] : servedToday;
    const { network, isServed } = await layOutHosts(context);
    await network.client.ip(Object.values(clients).map((ip) => `addr add ${ip}/24 dev eth0`));
    for (const rule of [
      '-N OWN',
      '-A OWN -m conntrack --ctstate ESTABLISHED -j ACCEPT',
      `-A OWN -s ${clients.banned} -j DROP`,
      `-A OWN -s ${clients.office} -d ${vips.admin} -j ACCEPT`,
      '-A OWN -j REJECT',
      '-A INPUT -j OWN',
    ])
      await iptables(network.director, rule);
    const services = Object.entries(vips).flatMap(([name, vip]) => [
      virtualService(name, vip),
      realServer(name, '198.51.100.11'),
    ]);
    const old = locateRelease(release).program;
    const [director] = await startAll(
      old,
      new LabDirector(network.director, { 'all.yaml': file(labPool, ...services) }),
    );
    const listServed = async () => {
      await sleep(4000);
      const served = [];
      for (const [client, from] of Object.entries(clients))
        for (const [name, vip] of Object.entries(vips))
          if (await isServed(vip, { from })) served.push(`${client} at ${name}`);
      return served;
    };
    assert.deepEqual(await listServed(), servedByRelease);
    const listRules = async () => (await network.director.check(['iptables', '-S'])).split('\n').toSorted();
    const before = await listRules();

    director.program = productFile;
    const { stdout } = await director.command(['doctor', '--state-dir', director.stateDirectory]);
    assert.deepEqual(
      stdout.replaceAll(/\s+/g, ' ').match(/(?<=firewall limits TCP port 80 of )\S+/g),
      [vips.admin],
      stdout,
    );
    await director.stop();
    await director.start();
    assert.deepEqual(await listServed(), servedToday);

    await director.stop();
    await startAll(old, director);
    assert.deepEqual(await listServed(), servedByRelease);
    assert.deepEqual(await listRules(), before);
  });

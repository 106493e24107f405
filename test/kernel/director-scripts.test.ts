import assert from 'node:assert/strict';
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { after, before, it } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { expectGuideOutput } from '../lab/guide-output.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { until } from '../support/until.ts';
import { Eyes, sleep } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';
import { AddressWatch } from './director-pair.ts';

/** Scripts on a pair of directors. Files in /tmp/scripts decide their exit statuses. */

const folder = '/tmp/scripts';
/** The timeout leaves room for the other programs that start on the lab's one processor. */
const pace = { intervalSeconds: 5, timeoutSeconds: 4 };
let network: LabNetwork;
let pair: readonly LabDirector[];
let watch: AddressWatch;
let eyes: Eyes;
let vip: string;

const write = (name: string, text: string, mode = 0o644): void => {
  writeFileSync(`${folder}/${name}`, text);
  chmodSync(`${folder}/${name}`, mode);
};
const eventsOf = (index: number): string => readFileSync(`${folder}/events${index}`, 'utf8');
const weightOf = (last: number) => eyes.weight(`TCP ${vip}:80`, `198.51.100.${last}:80`) ?? 0;

function configure(index: number): string {
  write(`events${index}`, '', 0o666);
  const tell = `echo "$LVS_EVENT$1 by $(id -un)" >> ${folder}/events${index}`;
  const configuration = {
    apiVersion: 'networking.lvs-operator.io/v1alpha1',
    kind: 'DirectorConfiguration',
    failover: { directors: network.directors.map(({ uplink }) => uplink.ip4) },
    scripts: [
      { name: 'check', command: [`${folder}/check`, '$(LVS_RIP)'] },
      { name: 'tell', command: ['sh', '-c', tell, 'tell', '$(LVS_RIP)'] },
      { name: 'proxy-runs', command: ['test', '!', '-e', `${folder}/ill${index}`], user: 'root' },
    ],
    hooks: [{ script: 'tell', events: ['Master', 'Backup', 'Fault', 'Stop', 'ServerDown', 'QuorumDown'] }],
    trackedScripts: [{ script: 'proxy-runs', intervalSeconds: 3 }],
  };
  write(`director${index}.yaml`, JSON.stringify(configuration));
  return `${folder}/director${index}.yaml`;
}

before(async () => {
  network = await layOutNetwork({ realServers: 0, directors: 2 });
  vip = network.vip4(0);
  mkdirSync(folder);
  const body = `read s < ${folder}/$1; [ $s = hang ] && exec sleep 600; exit $s`;
  write('check', `#!/bin/sh\n${body}\n`, 0o755);
  write('198.51.100.11', '0\n');
  write('198.51.100.12', '42\n');
  const script = { name: 'check', dynamicWeight: true };
  const healthCheck = { script, ...pace, failureThreshold: 1, initialState: 'Up' };
  const manifest = file(
    labPool,
    virtualService('web', vip, { healthCheck }),
    realServer('web', ['198.51.100.11', '198.51.100.12']),
  );
  pair = network.directors.map(
    (host, index) => new LabDirector(host, { 'web.yaml': manifest }, ['--config', configure(index)]),
  );
  await Promise.all(pair.map((director) => director.start()));
  watch = new AddressWatch(network);
  eyes = new Eyes(network.director);
});

after(async () => {
  watch.close();
  eyes.close();
  await network.remove();
});

it('a tracked script moves the VIP, and hooks follow as their user', async () => {
  const master = network.directors.indexOf(await watch.untilOwned(vip));
  const backup = 1 - master;
  await until(
    'both know their state',
    () => eventsOf(master).includes('Master') && eventsOf(backup).includes('Backup'),
  );
  write(`ill${master}`, '');
  await watch.untilOwned(vip, network.directors[backup]);
  await until('the hooks have run', () => eventsOf(master).endsWith('Fault by nobody\n'));
  await expectGuideOutput(pair[master], 'docs/hosts/scripts.md', 'Move the VIPs when a program fails');
  rmSync(`${folder}/ill${master}`);
  await until('it is a backup', () => eventsOf(master).endsWith('Backup by nobody\n'));
  assert.match(eventsOf(backup), /Backup by nobody\nMaster by nobody\n$/);
});

it('a check sets weights by its exit status, and fails by it or by hanging', async () => {
  await until('both have the weight of their status', () => weightOf(11) === 100 && weightOf(12) === 40);
  write('198.51.100.11', 'hang\n');
  write('198.51.100.12', '9\n');
  await until('one is out, and the other lighter', () => weightOf(11) === 0 && weightOf(12) === 7);
  write('198.51.100.12', '1\n');
  await until('the quorum is lost', () => eventsOf(0).includes('QuorumDown by'));
  assert.match(eventsOf(0), /ServerDown198\.51\.100\.11 by/);
  await pair[0]?.waitForLog(/script check: exit status 1/);
});

it('a script that others can write does not run, and a stop is an event', async () => {
  chmodSync(`${folder}/check`, 0o757);
  // A shell that was started just before the change of mode would read the new text.
  await sleep(pace.timeoutSeconds * 1000);
  write('check', '#!/bin/sh\n: > /tmp/has-run\n', 0o757);
  await pair[0]?.waitForLog(/The script check is refused, because others can write/);
  await sleep((pace.intervalSeconds + 1) * 1000);
  for (const director of pair) await director.stop();
  assert.equal(existsSync('/tmp/has-run'), false);
  await until('no restart has followed', () => eventsOf(0).endsWith('Stop by nobody\n'));
});

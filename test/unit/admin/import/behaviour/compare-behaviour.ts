/** Plays the same events to keepalived and, after `import` and a takeover, to directors, and compares what clients see. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sleep } from '../../../../kernel/director-eyes.ts';
import { LabDirector } from '../../../../lab/director-process.ts';
import type { DirectorHost } from '../../../../lab/network.ts';
import { Site, type Scenario, type Service } from './site.ts';

/** What was seen after each event. A number is a time in milliseconds. */
type Record = Map<string, string | number>;

export interface Outcome {
  /** What clients saw under keepalived. */
  readonly theirs: ReadonlyMap<string, string | number>;
  readonly differences: readonly string[];
  /** The differences that `import` has counted. */
  readonly counted: readonly string[];
}

/** Three missed adverts, a run of a tracked script, and a reconcile. */
const electionMs = 7000;

export async function compareBehaviour(scenario: Scenario): Promise<Outcome> {
  const site = await Site.open(scenario);
  try {
    const groups: number[] = [];
    for (const [index, host] of site.network.directors.entries()) {
      groups.push(await startKeepalived(site, host, index));
    }
    const theirs = await play(site);
    const { counted, failures, directors } = await takeOver(site, groups);
    const ours = await play(site, theirs);
    const differences = [...theirs]
      .filter(([event, seen]) => !isAlike(event, seen, ours.get(event), scenario))
      .map(([event, seen]) => `${event}: ${seen} under keepalived, but ${ours.get(event)}`);
    if (differences.length > 0) for (const { log } of directors) console.log(`A director's log:\n${log}`);
    return { theirs, differences: [...failures, ...differences], counted };
  } finally {
    await site.close();
  }
}

function isAlike(event: string, theirs: unknown, ours: unknown, { intervalMs }: Scenario): boolean {
  // A failure begins anywhere between two probes, and keepalived requests one url in each interval.
  if (typeof theirs === 'number' && typeof ours === 'number')
    return Math.abs(theirs - ours) <= 2 * intervalMs + 1000;
  // Directors relay the connections that the new master does not know.
  return theirs === ours || (event === 'a connection through the failover' && ours === 'works');
}

/** @returns its process group */
async function startKeepalived(
  { folder, scenario }: Site,
  host: DirectorHost,
  index: number,
): Promise<number> {
  const file = join(folder, `${index}.conf`);
  writeFileSync(file, scenario.configure(index, folder));
  const pidFiles = ['pid', 'vrrp_pid', 'checkers_pid'].map((name) => `--${name}=${folder}/${index}.${name}`);
  const flags = ['--dont-fork', '--no-syslog', '--log-console', '-f', file, ...pidFiles];
  const child = host.spawn(['setsid', 'keepalived', ...flags]);
  let log = '';
  child.stderr?.on('data', (text) => (log += text));
  await sleep(electionMs);
  assert.equal(child.exitCode ?? child.signalCode, null, `keepalived has ended:\n${log}`);
  return child.pid ?? assert.fail('keepalived has not started');
}

/** Follows docs/hosts/migrate-from-keepalived.md while a client uses the first service. */
async function takeOver(site: Site, groups: readonly number[]) {
  const { folder, network, scenario } = site;
  const counted: string[] = [];
  const directors: LabDirector[] = [];
  for (const [index, host] of network.directors.entries()) {
    const output = join(folder, `etc${index}`);
    const director = new LabDirector(host, {}, [
      '--config',
      join(output, 'director.yaml'),
      '--listen',
      'off',
    ]);
    const flags = ['--directors', '192.0.2.1,192.0.2.2', '--output', output];
    const { code, stderr } = await director.command([
      'import',
      'keepalived',
      `${folder}/${index}.conf`,
      ...flags,
    ]);
    assert.equal(code, 0, stderr);
    counted.push(...stderr.split('\n').filter((line) => /^\S+ (?:changed|not imported): /.test(line)));
    director.write('imported.yaml', readFileSync(join(output, 'manifests/imported.yaml'), 'utf8'));
    directors.push(director);
  }
  const [service = { vip: scenario.vips[0] ?? '', port: 2222 }] = scenario.services;
  const wasServed = !(await site.ask(service)).includes('nobody');
  const connection = await site.holdConnection(service);
  const before = await connection();
  const failures = new Set<string>();
  const timer = setInterval(() => {
    void site
      .ask(service, 1)
      .then((who) => wasServed && who === 'nobody' && failures.add('a request failed in the takeover'));
  }, 500);
  try {
    const [master = 0, standby = 0] = groups;
    assert.ok(master > 1 && standby > 1);
    process.kill(standby, 'SIGTERM');
    await sleep(3000);
    await directors[1]?.start();
    await sleep(electionMs);
    for (const signal of ['SIGSTOP', 'SIGKILL']) process.kill(-master, signal);
    await directors[0]?.start();
    await sleep(2 * electionMs);
  } finally {
    clearInterval(timer);
  }
  if ((await connection()) !== before) failures.add('a connection broke in the takeover');
  return { counted, directors, failures: [...failures] };
}

/** Ends with the addresses where they were at the start. @param expected ends the wait for a change once it is seen */
async function play(site: Site, expected?: Record): Promise<Record> {
  const record: Record = new Map();
  const { scenario, network } = site;
  const [first, second] = network.directors;
  const [service] = scenario.services;
  assert.ok(first && second);
  const look = async (event: string, waitMs: number): Promise<void> => {
    const isChange = expected !== undefined && expected.get(event) !== [...record.values()].findLast(isLook);
    const endMs = performance.now() + waitMs;
    if (isChange)
      while (performance.now() < endMs && (await site.look()) !== expected.get(event)) await sleep(1000);
    else await sleep(waitMs);
    record.set(event, await site.look());
  };
  // After a takeover, the addresses of the standby have yet to return.
  await look('at the start', expected === undefined ? 0 : 60_000);
  if (service !== undefined) await playChecks(site, service, record, look);
  if (scenario.tracks === true)
    for (const [event, file, exists] of [
      ['the script fails on the first director', 'ill-0', true],
      ['the script fails on both', 'ill-1', true],
      ['the script passes on the first', 'ill-0', false],
      ['the script passes on both', 'ill-1', false],
    ] as const) {
      site.setFile(file, exists);
      await look(event, electionMs + 2000);
    }
  const connection = service && (await site.holdConnection(service));
  await sleep(2000);
  await network.unplug(first);
  await look('the first director dies', electionMs);
  if (connection !== undefined) record.set('a connection through the failover', await connection());
  await network.plugIn(first);
  await look('the first director returns', 2 * electionMs + 2 * scenario.intervalMs);
  if (record.get('the first director returns') === record.get('at the start')) return record;
  await network.unplug(second);
  await look('the second director dies', electionMs);
  await network.plugIn(second);
  await look('the second director returns', 2 * electionMs);
  return record;
}

function isLook(seen: string | number): boolean {
  return String(seen).includes(' on ');
}

async function playChecks(
  site: Site,
  service: Service,
  record: Record,
  look: (event: string, waitMs: number) => Promise<void>,
): Promise<void> {
  const { briefMs, intervalMs, detectionMs } = site.scenario;
  const timeUntil = async (isServing: boolean, longestMs: number): Promise<number | 'never'> => {
    const startMs = performance.now();
    for (; performance.now() - startMs < longestMs; await sleep(500))
      if ((await site.ask(service)).includes('server1') === isServing)
        return Math.round(performance.now() - startMs);
    return 'never';
  };
  const connection = await site.holdConnection(service);
  await site.setFailing(0, true);
  const during = await timeUntil(false, briefMs);
  await site.setFailing(0, false);
  record.set(
    'a brief failure takes a server out',
    during === 'never' ? await timeUntil(false, 2 * intervalMs) : during,
  );
  await site.setFailing(0, true);
  record.set('a long failure takes it out', await timeUntil(false, detectionMs + 3 * intervalMs));
  await site.setFailing(1, true);
  await look('both servers fail', detectionMs + intervalMs);
  for (const index of [0, 1]) await site.setFailing(index, false);
  record.set('a server returns', await timeUntil(true, detectionMs + 3 * intervalMs));
  await look('both servers are back', 2 * intervalMs);
  record.set('an idle connection to it', await connection());
}

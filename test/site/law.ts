/**
 * The law of every site: admitted clients are served, banned ones are not, open connections survive where the manual
 * promises it, and the status agrees. Each check returns its violations as sentences.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { conditionOf, hasStatus, readStatus, sleep } from '../kernel/director-eyes.ts';
import { describeHosts } from '../lab/describe-hosts.ts';
import type { Answer, AskOptions } from '../lab/sockets.ts';
import { events, failover, type SiteEvent, type Step } from './events.ts';
import { clients } from './router.ts';
import { Scenario } from './scenario.ts';
import { greetingPort, protocolsOf, type Service } from './services.ts';
import type { Site, SiteDirector } from './site.ts';
import { countLost, type Stream } from './streams.ts';
import { formatRow, type Method, type Row } from './table.ts';

type Client = keyof typeof clients;

/** All times are on the lab's own clock, which a busy host does not advance. */
const responseMs = 3000;
/** Connections survive a power cut if they are older than 5 seconds. */
const syncMs = 6000;

const addressOf = (client: Client, vip: string): string => clients[client][Number(vip.includes(':'))];

/** A TCP client is served only if its connection also closes. */
async function ask({ sockets, client }: Site, vip: string, options: AskOptions): Promise<Answer> {
  if (options.protocol === 'UDP') return sockets.ask(client, vip, greetingPort, options);
  const { socket, ...answer } = await sockets.hold(client, vip, greetingPort, options);
  if (answer.server !== undefined) {
    const ended = new Promise<string>((resolve) => socket.end().once('end', () => resolve('answered')));
    answer.outcome = await Promise.race([ended, sleep(responseMs).then(() => 'does not close')]);
  }
  socket.destroy();
  return answer;
}

function findFault(
  { row }: Scenario,
  { method }: Service,
  from: string,
  answers: readonly Answer[],
): string | undefined {
  const failed = answers.filter(({ outcome }) => outcome !== 'answered');
  if (failed.length > 0) return `is not served (${failed.map(({ outcome }) => outcome).join()})`;
  if (answers.some(({ seen }) => (seen === from) === (method === 'SNAT')))
    return 'has the wrong source address';
  // With ECMP, only a hash makes all directors choose alike.
  const isSticky = row.persistence && (row.announcement !== 'BGP' || row.scheduler === 'mh');
  return isSticky && new Set(answers.map(({ server }) => server)).size > 1 ? 'changes its server' : undefined;
}

async function checkClient(scenario: Scenario, client: Client): Promise<string[]> {
  const { site, row, services } = scenario;
  const isAdmitted = client === 'admitted' && scenario.directorsThatAre('serving').length > 0;
  const checks = services.flatMap((service) =>
    service.vips.flatMap((vip) =>
      protocolsOf(row).map(async (protocol) => {
        const options = { protocol, from: addressOf(client, vip), timeoutMs: responseMs };
        const answers = await Promise.all(Array.from({ length: 3 }, () => ask(site, vip, options)));
        const fault = isAdmitted
          ? findFault(scenario, service, options.from, answers)
          : answers.some(({ server }) => server !== undefined) && 'is served';
        return fault ? [`the ${client} client of ${service.method} ${vip} ${protocol} ${fault}`] : [];
      }),
    ),
  );
  return (await Promise.all(checks)).flat();
}

function checkServingStatus(scenario: Scenario, director: SiteDirector): string[] {
  if (!hasStatus(director) || readStatus(director).pid !== director.pid) return ['nothing'];
  const { site, row, services } = scenario;
  const { virtualServices, problems, failing } = readStatus(director);
  const expected = {
    Ready: true,
    PacketRulesApplied: true,
    ...(row.announcement === 'BGP' && { BGPEstablished: true }),
    ...(row.announcement === 'VRRP' && { Owner: site.holds(director, services[0].vips[0]) }),
  };
  const listed = virtualServices
    .map(({ object, ready, reason }) => (ready ? object.name : reason))
    .toSorted()
    .join();
  return [
    ...Object.entries(expected)
      .filter(([type, isTrue]) => !conditionOf(director, type).startsWith(isTrue ? 'True' : 'False'))
      .map(([type]) => `${type} ${conditionOf(director, type)}`),
    ...(listed ===
    services
      .map(({ name }) => name)
      .toSorted()
      .join()
      ? []
      : [`that its services are ${listed}`]),
    ...(failing.length > 0 ? [`that ${failing.length} servers fail`] : []),
    ...problems.map(({ reason, message }) => `${reason}: ${message}`),
  ];
}

function checkStatus(scenario: Scenario): string[] {
  return [
    ...scenario
      .directorsThatAre('serving')
      .flatMap((director) =>
        checkServingStatus(scenario, director).map((text) => `${director.host.name} says ${text}`),
      ),
    ...scenario
      .directorsThatAre('drained')
      .filter((director) => conditionOf(director, 'Ready') !== 'False Maintenance')
      .map(({ host }) => `${host.name} does not say that it is drained`),
  ];
}

/** Gives the site time to recover, and then checks new clients and the status once more. */
async function checkSite(scenario: Scenario): Promise<string[]> {
  const { row } = scenario;
  const endMs = performance.now() + scenario.recoveryMs;
  const isWell = async () =>
    checkStatus(scenario).length === 0 &&
    (await checkClient(scenario, 'admitted')).length + checkStatus(scenario).length === 0;
  do await scenario.followAdvice().then(() => sleep(3000));
  while (performance.now() < endMs && !(await isWell()));
  const found = await Promise.all([
    checkClient(scenario, 'admitted'),
    row.firewall === 'none' ? [] : checkClient(scenario, 'banned'),
    row.sourceRanges ? checkClient(scenario, 'outsider') : [],
  ]);
  return [...found.flat(), ...checkStatus(scenario)];
}

/** Opens six connections that do not depend on the director that will be lost. */
async function openStreams(
  { site, row }: Scenario,
  { method, vip, lost }: { method: Method; vip: string; lost: Step['lost'] },
): Promise<Stream[]> {
  const open = (count: number) => site.open(vip, count, () => ({ from: addressOf('admitted', vip) }));
  const isHashed = row.scheduler === 'mh' && method !== 'SNAT';
  if (lost === undefined || row.announcement !== 'BGP' || isHashed) return open(6);
  const all = await open(48);
  const kept = (await site.listUnknown(lost, all)).slice(0, 6);
  assert.equal(kept.length, 6, `the other director accepts connections to ${vip}`);
  for (const stream of all) if (!kept.includes(stream)) stream.socket.destroy();
  return kept;
}

/** Runs a step under open connections, of which half are busy and half are idle. */
async function checkStep(scenario: Scenario, { run, keeps, lost }: Step): Promise<string[]> {
  const { row } = scenario;
  const isServing = scenario.directorsThatAre('serving').length > 0;
  const groups = await Promise.all(
    scenario.services
      .filter(({ name, method }) => isServing && name !== 'other' && keeps(method, row))
      .flatMap(({ method, vips }) =>
        vips.map(async (vip) => ({
          method,
          vip,
          streams: await openStreams(scenario, { method, vip, lost }),
        })),
      ),
  );
  await sleep(syncMs);
  const busy = groups.flatMap(({ streams }) => streams.slice(0, 3));
  const talk = () => {
    for (const stream of busy) if (stream.isAnswered) stream.send();
  };
  const timer = setInterval(talk, 700);
  const found = await run()
    .then(talk)
    .then(() => checkSite(scenario))
    .finally(() => clearInterval(timer));
  await countLost(groups.flatMap(({ streams }) => streams));
  for (const { method, vip, streams } of groups) {
    const fates = streams
      .filter(({ isAnswered }) => !isAnswered)
      .map((stream) => `${busy.includes(stream) ? 'busy' : 'idle'} ${stream.error ?? 'hangs'}`);
    if (fates.length > 0)
      found.push(`${method} ${vip} loses ${fates.length} connections (${[...new Set(fates)].join()})`);
    for (const { socket } of streams) socket.destroy();
  }
  return found;
}

/** Checks a site after its start, and after each step of these events. It stops when no connection could be opened. */
export async function checkLaw(scenario: Scenario, history: readonly SiteEvent[]): Promise<string[]> {
  const found = (await checkSite(scenario)).map((text) => `after the start, ${text}`);
  for (const event of history) {
    for (const step of event(scenario, await scenario.roles())) {
      if (found.some((text) => text.includes('TCP is not served'))) return found;
      found.push(...(await checkStep(scenario, step)).map((text) => `after ${step.name}, ${text}`));
    }
  }
  return found;
}

export function testRow(row: Row): void {
  test(`a site with ${formatRow(row)}`, async (t) => {
    const scenario = await Scenario.layOut(row);
    const { site } = scenario;
    t.after(() => site.remove());
    await scenario.start();
    const found = await checkLaw(scenario, [events[row.event], failover]);
    if (found.length === 0) return;
    const logs = site.directors.map(
      ({ host, log }) =>
        `=== log of ${host.name}\n${log.replaceAll(/.*real server is up.*\n/g, '').slice(-6000)}`,
    );
    assert.fail([...found, ...logs, await describeHosts(site.network.directors)].join('\n'));
  });
}

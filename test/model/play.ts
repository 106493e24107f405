/** Plays one history. Importing this file takes over the timers of the thread. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clock, takeOverTimers } from './clock.ts';
import { takeOverProc } from './director.ts';
import { Judge } from './judge.ts';
import { takeOverKeepalived } from './keepalived.ts';
import { Site } from './site.ts';
import { applyEvent, type History, type Step } from './world.ts';

takeOverTimers();
takeOverProc();
takeOverKeepalived();
const folder = mkdtempSync(join(tmpdir(), 'lvs-model-'));
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));

export interface Result {
  /** Each begins with its law. */
  readonly breaches: readonly string[];
  /** What has changed in the kernels after each step. */
  readonly tables: readonly string[];
}

const start: Step = { event: { mishap: 'None' }, wait: 'Settle', isBusy: true };
/** Most is decided in the first moments after an event, so the ticks begin short. */
const firstTicksMs = [100, 400, 500, 1000];
/** They cross a grace period, flap damping, `udpSeconds` and both drain timeouts. */
const longTicksMs = [15_000, 15_000, 40_000, 40_000, 90_000, 110_000, 1000, 1000];

/** @param trace gets the steps, the directors' logs and the changes of the tables */
export async function play({ world, steps }: History, trace?: (line: string) => void): Promise<Result> {
  clock.reset();
  const startMs = clock.nowMs;
  const say = (describe: () => string) =>
    trace?.(`${((clock.nowMs - startMs) / 1000).toFixed(2).padStart(7)} ${describe()}`);
  const site = new Site(world, folder, say);
  const judge = new Judge(site);
  const [record, traced, tables] = [new TableChanges(site), new TableChanges(site), []];
  const tick = async (ms: number, isBusy: boolean) => {
    await site.tick(ms);
    judge.tick(isBusy);
    if (trace) for (const line of traced.take()) say(() => `  ${line}`);
  };
  const judgeSettled = async () => {
    // A failure of iptables strikes at the next write, long after its event. The retry and the status take a second each.
    while (site.nodes.values().some(({ machine }) => clock.nowMs - machine.rulesFailedMs < 3000))
      await tick(1000, false);
    // The last tick may have ended in the moment for which a DR server with older entries is deleted.
    if (site.nodes.values().some(({ machine }) => machine.misrouted.size > 0)) await clock.advance(100);
    judge.judgeSettled();
  };
  for (const [index, { event, wait, isBusy }] of [start, ...steps].entries()) {
    say(() => `STEP ${JSON.stringify({ event, wait, isBusy })}`);
    judge.note(event, applyEvent(site.world, event, clock.nowMs));
    await site.apply(event, () => judge.tick(isBusy));
    const endMs = typeof wait === 'number' ? clock.nowMs + 1000 * wait : judge.settledMs;
    for (let count = 0; clock.nowMs < endMs; count++) await tick(firstTicksMs[count] ?? 2000, isBusy);
    if (typeof wait !== 'number') await judgeSettled();
    if (wait === 'Long') {
      for (const ms of longTicksMs) await tick(ms, isBusy);
      await judgeSettled();
    }
    tables.push(...record.take().map((line) => `${index} ${line}`));
  }
  await site.close();
  const breaches = [...judge.breaches].map(([law, text]) => `${law}: ${text}`);
  return { breaches: [...breaches, ...(site.crash ? [`Crash: ${site.crash.stack}`] : [])], tables };
}

/** Describes the IPVS tables, the two sysctls that a plan overrides, and where the VIPs are. */
class TableChanges {
  readonly #site: Site;
  #last = new Map<string, string>();

  constructor(site: Site) {
    this.#site = site;
  }

  /** @returns the lines that differ from the last call */
  take(): readonly string[] {
    const now = new Map([...this.#site.nodes.values()].flatMap(({ machine }) => describe(machine)));
    const names = [...new Set([...this.#last.keys(), ...now.keys()])].toSorted();
    const changed = names.filter((name) => now.get(name) !== this.#last.get(name));
    this.#last = now;
    return changed.map((name) => `${name}: ${now.get(name) ?? 'gone'}`.replaceAll('192.0.2.', '.').trimEnd());
  }
}

function describe({ number, ipvs, addresses }): readonly [string, string][] {
  const sysctls = ['expire_nodest_conn', 'expire_quiescent_template'].map((name) =>
    ipvs.sysctls.get(`net/ipv4/vs/${name}`),
  );
  const vips = addresses.filter(({ ip }) => /\.10\d$/.test(ip)).map(({ ip, device }) => `${ip} ${device}`);
  const services = [...ipvs.services].map(([name, { config, servers }]) => {
    const lines = [...servers].map(
      ([server, { config: one }]) => `${server} ${one.forwarding} ${one.weight}`,
    );
    return [`n${number} ${name}`, [config.scheduler, ...lines.toSorted()].join(', ')];
  });
  return [
    [`n${number} expire`, sysctls.join(' ')],
    [`n${number} VIPs`, vips.toSorted().join(', ')],
    ...services,
  ];
}

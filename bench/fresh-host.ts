import { setTimeout as sleep } from 'node:timers/promises';
import { existsSync, readFileSync } from 'node:fs';
import { IpvsClient } from '#ipvs';
import { inNetns, loadLibc } from '#netlink';
import { LabHost, runInLab } from '../test/lab/host.ts';
import { serviceKey, type ContentService } from './content.ts';

let hostsSoFar = 0;

/**
 * Runs `body` on a host that has nothing but a loopback interface, and removes it. Every contender gets a new one: the
 * kernel keeps deleted real servers in a list for two minutes and walks it for each one that is added, so that the
 * second to program a table in one namespace would pay for the first.
 */
export async function onFreshHost<T>(body: (host: LabHost) => T | Promise<T>): Promise<T> {
  hostsSoFar += 1;
  const host = new LabHost('bench', `bench-${hostsSoFar}`);
  const added = await runInLab(['ip', 'netns', 'add', host.namespace]);
  if (added.code !== 0) throw new Error(`ip netns add failed: ${added.stderr}`);
  try {
    await host.ip(['link set lo up']);
    // What removed the last host works on in the background, on the one CPU of the lab.
    await sleep(1000);
    return await body(host);
  } finally {
    await runInLab(['ip', 'netns', 'del', host.namespace]);
  }
}

/** Services and real servers in the kernel table of a host: /proc/net/ip_vs has three lines of heading. */
export function countTableEntries(host: LabHost): number {
  const table = '/proc/thread-self/net/ip_vs';
  const bytes = inNetns(loadLibc(), host.netnsPath, () =>
    existsSync(table) ? readFileSync(table) : undefined,
  );
  // The module is loaded by the first contender.
  if (bytes === undefined) return 0;
  let entries = -3;
  for (let at = bytes.indexOf(10); at >= 0; at = bytes.indexOf(10, at + 1)) entries++;
  return entries;
}

const patienceMs = 300_000;

/**
 * Waits until the kernel of a host has all of this content. A reading of the whole table would take much of the lab's one CPU from
 * the program that fills it. So this asks only for one service that is missing, and reads the table when that has come.
 * @param checkAlive throws if that program has ended
 * @returns `performance.now()` before the reading that found everything
 */
export async function waitForTable(
  host: LabHost,
  content: readonly ContentService[],
  checkAlive: () => void,
): Promise<number> {
  const client = IpvsClient.open({ libc: loadLibc(), netns: host.netnsPath });
  const entries = content.reduce((sum, { rips }) => sum + rips.length + 1, 0);
  const isMissing = ({ vip, rips }: ContentService): boolean =>
    client.observeRealServers(serviceKey(vip)).size < rips.length;
  const startMs = performance.now();
  try {
    for (let awaited = content.at(-1); performance.now() - startMs < patienceMs; await sleep(20)) {
      checkAlive();
      if (awaited !== undefined && isMissing(awaited)) continue;
      const nowMs = performance.now();
      if (countTableEntries(host) >= entries) return nowMs;
      awaited = content.findLast(isMissing);
    }
    throw new Error(`no complete table in ${patienceMs} ms`);
  } finally {
    client.close();
  }
}

/**
 * Waits until a host has all virtual addresses of this content. A director binds them last.
 * @param checkAlive throws if the director has ended
 * @returns `performance.now()` before the reading that found them
 */
export async function waitForAddresses(
  host: LabHost,
  content: readonly ContentService[],
  checkAlive: () => void,
): Promise<number> {
  for (const startMs = performance.now(); performance.now() - startMs < patienceMs; await sleep(50)) {
    checkAlive();
    const nowMs = performance.now();
    const routes = inNetns(loadLibc(), host.netnsPath, () =>
      readFileSync('/proc/thread-self/net/fib_trie', 'latin1'),
    );
    if (content.every(({ vip }) => routes.includes(`-- ${vip}\n`))) return nowMs;
  }
  throw new Error(`not all addresses in ${patienceMs} ms`);
}

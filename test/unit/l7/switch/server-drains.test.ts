import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, it } from 'node:test';
import { switchFolderOf } from '../../../../src/l7/switch/haproxy/files.ts';
import { ServerDrains } from '../../../../src/l7/switch/server-drains.ts';

let stateDirectory: string;
let nowMs: number;
/** When pods end by themselves. */
const deadlines = new Map<string, number>();
beforeEach(() => {
  stateDirectory = mkdtempSync(join(tmpdir(), 'drains-'));
  mkdirSync(switchFolderOf(stateDirectory), { recursive: true });
  nowMs = 1_000_000;
  deadlines.clear();
});
afterEach(() => rmSync(stateDirectory, { recursive: true }));

/** A process that begins now. */
function start(): ServerDrains {
  const beganMs = nowMs;
  return new ServerDrains({
    stateDirectory,
    logger: { warn: () => {} },
    clock: { wallMs: () => nowMs, monotonicMs: () => nowMs - beganMs },
    deadlineOf: (server) => deadlines.get(server),
  });
}

function set(drains: ServerDrains, serving: readonly string[], leaving: readonly string[] = []): void {
  const times = (servers: readonly string[]) => new Map(servers.map((server) => [server, 10_000]));
  drains.setServers({ servingDrainTimeouts: times(serving), leavingDrainTimeouts: times(leaving) });
}

/** @returns those that have to lose their requests after so much time */
function overdueAfter(drains: ServerDrains, ms: number): readonly string[] {
  nowMs += ms;
  drains.update();
  return [...drains.overdueServers];
}

it('a server that leaves has the time of its policy, also when the process ends meanwhile', () => {
  const first = start();
  set(first, ['a', 'b']);
  set(first, ['b']);
  assert.deepEqual(overdueAfter(first, 6000), []);
  const second = start();
  set(second, ['b']);
  assert.deepEqual(overdueAfter(second, 3900), []);
  const { version } = second;
  assert.deepEqual(overdueAfter(second, 200), ['a']);
  assert.ok(second.version > version && second.hasDrainTimedOut('a'));
  second.markEnded(second.overdueServers);
  assert.deepEqual(overdueAfter(second, 1), []);
  set(second, ['b']);
  assert.equal(second.hasDrainTimedOut('a'), false, 'it is forgotten');
});

it('a file that cannot be written ends nothing, and is written later', () => {
  const obstacle = join(switchFolderOf(stateDirectory), 'drains.json.new');
  mkdirSync(obstacle);
  const first = start();
  set(first, ['a', 'b']);
  set(first, ['b']);
  rmSync(obstacle, { recursive: true });
  assert.deepEqual(overdueAfter(first, 6000), []);
  set(first, ['b']);
  const second = start();
  set(second, ['b']);
  assert.deepEqual(overdueAfter(second, 4100), ['a']);
});

it('a server that comes back keeps its requests', () => {
  const drains = start();
  set(drains, ['a']);
  set(drains, []);
  overdueAfter(drains, 9000);
  set(drains, ['a']);
  assert.deepEqual(overdueAfter(drains, 9000), []);
});

it('a pod has the time until its own end, be it longer or shorter', () => {
  const drains = start();
  set(drains, ['long', 'short']);
  deadlines.set('long', nowMs + 60_000).set('short', nowMs + 2000);
  set(drains, []);
  assert.deepEqual(overdueAfter(drains, 1999), []);
  assert.deepEqual(overdueAfter(drains, 1), ['short']);
  drains.markEnded(drains.overdueServers);
  // The pod is gone, and its deadline stays known.
  deadlines.clear();
  assert.deepEqual(overdueAfter(drains, 57_999), []);
  assert.deepEqual(overdueAfter(drains, 1), ['long']);
});

it('a server with sessions counts as gone for as long as its object says that it leaves', () => {
  const drains = start();
  set(drains, ['a']);
  set(drains, [], ['a']);
  assert.equal(drains.hasDrainTimedOut('a'), false);
  assert.deepEqual(overdueAfter(drains, 10_000), ['a']);
  drains.markEnded(drains.overdueServers);
  set(drains, [], ['a']);
  assert.ok(drains.hasDrainTimedOut('a'));
  set(drains, ['a']);
  assert.equal(drains.hasDrainTimedOut('a'), false);
});

it('a clock that is set forward ends no request early', () => {
  const drains = start();
  set(drains, ['a']);
  set(drains, []);
  let isForward = false;
  const jumping = new ServerDrains({
    stateDirectory,
    logger: { warn: () => {} },
    clock: { wallMs: () => nowMs + (isForward ? 3_600_000 : 0), monotonicMs: () => nowMs },
    deadlineOf: () => undefined,
  });
  isForward = true;
  assert.deepEqual(overdueAfter(jumping, 5000), []);
  assert.deepEqual(overdueAfter(jumping, 5000), ['a']);
});

/** "Connection draining" in docs/reference/concepts.md, and the exceptions of docs/reference/edits.md. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { exitOf } from '../../../../../src/balancing/plan/changes/exits.ts';

const usual = {
  config: { scheduler: 'wlc' },
  drain: { timeoutMs: 300_000 },
  udpPorts: 1,
  hasOtherServers: true,
};
const under = (scheduler: string) => ({ config: { scheduler } });
const exit = (why: string, fault?: string, more = {}) => exitOf(why, fault, { ...usual, ...more });

describe('the TCP connections and UDP flows', () => {
  for (const [what, args, expected] of [
    ['of a drained server drain', ['Drained'], 'Drain Drain'],
    ['of one that declines its check drain', ['Failed'], 'Drain Drain'],
    ['of one that refuses its check: the flows move', ['Failed', 'Refusing'], 'Drain Cut'],
    ['but not with several UDP ports', ['Failed', 'Refusing', { udpPorts: 2 }], 'Drain Drain'],
    ['of a silent one: the flows move from all ports', ['Failed', 'Silent', { udpPorts: 2 }], 'Drain Cut'],
    ['and its connections are closed if it has flows', ['Failed', 'Silent', { hasFlows: true }], 'Close Cut'],
    ['but not those of one that responds', ['Failed', 'Broken', { hasFlows: true }], 'Drain Cut'],
    [
      'nor of the last server',
      ['Failed', 'Silent', { hasFlows: true, hasOtherServers: false }],
      'Drain Drain',
    ],
    ['of an unready pod: only the connections stay', ['Unready'], 'Keep Cut'],
    [
      'until a drain timeout that the user has set',
      ['Unready', undefined, { drain: { timeoutMs: 9 } }],
      'Drain Cut',
    ],
    ['of a dead server of weight 0: only the connections stay', ['Serving', 'Silent'], 'Keep Cut'],
    ['of a regrouped server stay', ['Moved'], 'Keep Keep'],
    ['also under dh', ['Moved', undefined, under('dh')], 'Keep Keep'],
    ['but its flows drain if it fails', ['Moved', 'Refusing', { udpPorts: 2 }], 'Keep Drain'],
    ['that a new master has inherited: the flows move', ['Inherited'], 'Drain Cut'],
    ['are cut with onFailure Remove', ['ForceRemoved'], 'Cut Cut'],
    ['are cut under dh', ['Drained', undefined, under('dh')], 'Cut Cut'],
  ] as const)
    it(what, () => assert.equal(`${exit(...args).tcp} ${exit(...args).udp}`, expected));
});

const departures =
  'Serving Drained Standby Terminating Unready Failed ForceRemoved Moved Removed Inherited'.split(' ');
const select = (test: (result) => boolean, more = {}) =>
  departures.filter((why) => test(exit(why, undefined, more))).join(' ');

it('under sh alone, a server that may return keeps its place', () =>
  assert.deepEqual(
    ['sh', 'mh'].map((scheduler) => select(({ keepsPlace }) => keepsPlace, under(scheduler))),
    ['Unready Failed', ''],
  ));

it('only a drained server keeps its sticky clients', () =>
  assert.deepEqual(
    ['Stay', 'Move'].map((place) => select(({ stickyClients }) => stickyClients === place)),
    ['Drained', 'Serving Standby Terminating Unready Failed ForceRemoved'],
  ));

it('a client that keeps its port leaves a server that has failed, is unready or is gone', () => {
  assert.equal(
    select(({ isLost }) => isLost),
    'Terminating Unready Failed ForceRemoved Removed Inherited',
  );
  assert.equal(
    select(({ endsMixedFlows }) => endsMixedFlows),
    'Unready Failed Removed',
  );
});

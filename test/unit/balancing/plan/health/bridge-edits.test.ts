/** "While they do not fit together, the directors keep the old servers for up to five seconds" (docs/reference/edits.md). */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Caches, compareText } from '#base';
import { bridgeEdits, keyResources } from '#plan';
import { desire, draining, endpoint, podServer, slice, virtualService, webKey } from '../world.ts';

const [first, second, third] = ['10.0.0.5', '10.0.0.6', '10.0.0.7'];
const named = (name: string) => ({ ports: [{ name, port: 80 }] });
const web = virtualService('web', named('http'));
const pods = podServer('a', 'web', named('http'));
const podSlice = slice(pods, [first, second], named('http'));
const whole = [web, pods, podSlice];

/** Plays the versions of the objects, and numbers as seconds between them. @returns the servers that then get clients */
function play(...steps): readonly string[] {
  const caches = new Caches();
  let [nowMs, objects, desired] = [100_000, [], undefined];
  for (const step of steps) {
    if (typeof step === 'number') nowMs += 1000 * step;
    else objects = step;
    const ofKind = (kind: string) => objects.filter((object) => object.kind === kind);
    const input = {
      virtualServices: ofKind('VirtualService'),
      realServers: ofKind('RealServer'),
      realServerSlices: ofKind('RealServerSlice'),
    };
    const pendingVirtualServices = new Map(ofKind('Pending').map((object, key) => [key, object]));
    const keyed = { ...keyResources(input, caches), pendingVirtualServices };
    desired = bridgeEdits({ declared: desire(input, caches), objects: keyed, nowMs }, caches);
  }
  const servers = [...(desired.services.get(webKey)?.realServers.values() ?? [])];
  return servers.flatMap(({ key, config }) => (config.weight > 0 ? key.rip : [])).toSorted(compareText);
}

const [kept, gone] = [[first, second], []];

describe('a deleted service keeps its servers for a successor', () => {
  const pending = (spec = {}, metadata = {}, name = 'next') => ({
    ...virtualService(name, spec, metadata),
    kind: 'Pending',
  });
  const twoPorts = { ports: [80, 81].map((port) => ({ name: `p${port}`, port })) };
  const twoVips = { addresses: [{ ip: '192.0.2.11' }, { ip: '192.0.2.10' }] };

  for (const [what, successor, expected] of [
    ['that asks for its VIP and port', pending(), kept],
    ['that asks for more ports', pending(twoPorts), kept],
    ['that asks for more VIPs', pending(twoVips), kept],
    ['but not for one of another namespace', pending({}, { namespace: 'other' }), gone],
    ['but not for one on another VIP', pending({ addresses: [{ ip: '192.0.2.11' }] }), gone],
    ['but not for one on another port', pending({ ports: [{ port: 81 }] }), gone],
    ['but not for itself', pending({}, {}, 'web'), gone],
  ])
    it(what, () => assert.deepEqual(play(whole, [successor]), expected));

  it('for five seconds', () =>
    assert.deepEqual([play(whole, [pending()], 4.9), play(whole, [pending()], 5)], [kept, gone]));

  it('also if its RealServers or endpoints go first', () => {
    assert.deepEqual(play(whole, [web, pending()]), kept);
    assert.deepEqual(play(whole, [web, pods, pending()]), kept);
    assert.deepEqual(play(whole, [web, pods, slice(pods, [first], named('http')), pending()]), [first]);
  });
});

it('further edits do not extend the five seconds', () => {
  const next = (scheduler: string) => [virtualService('next', { scheduler })];
  assert.deepEqual(play(whole, next('rr'), 3, next('wrr'), 1), kept);
  assert.deepEqual(play(whole, next('rr'), 3, next('wrr'), 2), gone);
});

describe('a service that takes over a port keeps the old servers', () => {
  const next = virtualService('next');
  const [nextPods, morePods] = ['b', 'c'].map((name) => podServer(name, 'next'));
  const resolved = [next, nextPods, slice(nextPods, [third])];

  for (const [what, objects, expected] of [
    ['until it has any', [next], kept],
    ['while one of its RealServers lacks endpoints', [...resolved, morePods], [...kept, third]],
    ['not once it has its own', resolved, [third]],
    ['not if it is of another namespace', [virtualService('next', {}, { namespace: 'other' })], gone],
  ])
    it(what, () => assert.deepEqual(play(whole, objects), expected));
});

describe('a service keeps the servers of a RealServer', () => {
  const [added, foreign] = [podServer('b', 'web'), podServer('b', 'shop')];

  for (const [what, steps, expected] of [
    ['whose replacement awaits its endpoints', [[web, added]], kept],
    ['whose replacement has an empty slice', [[web, added, slice(added, [])]], kept],
    ['whose replacement was written four seconds ago', [[...whole, added], 4, [web, added]], kept],
    ['not if that was five seconds ago', [[...whole, added], 5, [web, added]], gone],
    [
      'not if that has its endpoints',
      [[web, added, slice(added, [third]), slice(added, [], {}, 'b-2')]],
      [third],
    ],
    ['not for a new RealServer of another service', [[web, foreign]], gone],
    ['that has moved to a service which is yet to come', [[web, podServer('a', 'next')]], kept],
    [
      'not if that service is there',
      [[web, podServer('a', 'shop'), virtualService('shop', { addresses: [{ ip: '192.0.2.11' }] })]],
      gone,
    ],
    ['not if its pods have ended', [[web, pods, slice(pods, [], named('http'))]], gone],
  ] as const)
    it(what, () => assert.deepEqual(play(whole, 10, ...steps), expected));
});

describe('while the names of the ports disagree', () => {
  const renamed = virtualService('web', named('www'));
  const withSecond = (pod) => [renamed, pods, slice(pods, [first, pod], named('http'))];

  for (const [what, objects, expected] of [
    ['the servers stay', [renamed, pods, podSlice], kept],
    ['a terminating pod stays', withSecond(draining(second)), kept],
    [
      'an unready pod goes at once',
      withSecond(endpoint(second, { phase: 'Draining', notReady: true })),
      [first],
    ],
    [
      'weight 0 applies at once',
      [renamed, podServer('a', 'web', { ...named('http'), weight: 0 }), podSlice],
      gone,
    ],
  ])
    it(what, () => assert.deepEqual(play(whole, 10, objects), expected));

  it('a RealServer that fits loses its servers at once, despite the mistake of another', () => {
    const wrong = podServer('b', 'web', named('www'));
    const objects = [web, pods, wrong, slice(wrong, [third], named('www'))];
    assert.deepEqual(play([...objects, podSlice], 10, [...objects, slice(pods, [first], named('http'))]), [
      first,
    ]);
  });

  it('further edits do not prolong the five seconds', () =>
    assert.deepEqual(play(whole, 10, [renamed, pods, podSlice], 3, withSecond(second), 2), gone));
});

import { it } from 'node:test';
import type { SetUp } from '../../histories/history.ts';
import { runHistory } from '../../histories/run-history.ts';

/** Histories that have broken a law, without the steps that did not matter. */

const pair: SetUp = {
  directors: 2,
  forwarding: 'DR',
  announce: 'L2',
  uplinks: 1,
  hasFirewall: false,
  hasKubeProxy: false,
};

it('a master that loses its real servers hands over, whichever director it is', () =>
  runHistory({
    setUp: { ...pair, forwarding: 'TUN' },
    steps: [
      [{ begin: 'director 2 without servers' }],
      [{ end: 'director 2 without servers' }, { begin: 'director 1 without servers' }],
    ],
  }));

it('a routed master that loses its real servers withdraws its VIPs, once another is elected', () =>
  runHistory({
    setUp: { ...pair, announce: 'routed' },
    steps: [
      [{ begin: 'director 2 without servers' }],
      [{ end: 'director 2 without servers' }],
      [{ begin: 'director 1 without servers' }],
    ],
  }));

it('a new controller calls no working director silent, and notices one that is cut off', () =>
  runHistory({
    setUp: { ...pair, isCluster: true },
    steps: [
      [{ restart: 'the controller' }],
      [{ begin: 'director 1 cut off' }, { begin: 'director 2 cut off' }],
      [{ toggle: 'a field has no effect' }],
      [{ restart: 'the controller' }],
    ],
  }));

import { it } from 'node:test';
import { drawHistory } from '../histories/draw-history.ts';
import { runHistory } from '../histories/run-history.ts';

/** CI has time for one short history. The long layer runs more. */
it('the laws of failover hold in the history of seed 14', () => runHistory(drawHistory(14)));

it('conditions tell the truth in a cluster with a forgotten port, failing checks and a dead director', () =>
  runHistory({
    setUp: { directors: 2, forwarding: 'sourceNAT', announce: 'L2', uplinks: 1, isCluster: true },
    steps: [
      [{ toggle: 'a port is not listed' }],
      [
        { toggle: 'a port is not listed' },
        { toggle: 'one port responds with 503' },
        { begin: 'director 2 off' },
      ],
      // Only the status code of the failing port changes, which a running director once missed.
      [{ toggle: 'all ports respond with 404' }, { toggle: 'one port responds with 503' }],
    ],
  }));

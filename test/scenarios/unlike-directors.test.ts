import { it } from 'node:test';
import { runHistory } from '../histories/run-history.ts';

it('the VIPs stay with the directors that have their network, and return to them', () =>
  runHistory({
    setUp: { directors: 3, forwarding: 'sourceNAT', announce: 'L2', uplinks: 2, outsider: 3 },
    steps: [
      [{ begin: 'director 2 drained' }],
      [{ begin: 'director 1 drained' }],
      [{ end: 'director 2 drained' }],
      [{ pools: { isRenamed: true, hasOtherRanges: true } }],
    ],
  }));

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { playTour } from '../../demo/tour.ts';
import { describeLabResult } from '../lab/kernel.ts';

it('every result of the demo is the expected one', async () => {
  const result = await playTour({ hasOwnTime: true });
  assert.ok(result.outcome === 'exited' && result.code === 0, describeLabResult(result));
});

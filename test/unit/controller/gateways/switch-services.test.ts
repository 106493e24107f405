import assert from 'node:assert/strict';
import { it } from 'node:test';
import { choosePorts } from '../../../../src/controller/gateways/switch-services.ts';

const nothing = { known: [], taken: new Set<number>() };

it('a port of a Gateway keeps its port in the switches, whatever becomes of the others', () => {
  const [first, second] = choosePorts('shop/site', [80, 8080], nothing);
  assert.ok(first && second && first.targetPort !== second.targetPort);
  const known = [first, second];
  assert.deepEqual(choosePorts('shop/site', [8080, 81], { ...nothing, known })[0], second);
  assert.deepEqual(choosePorts('shop/site', [80, 8080], nothing), known);
});

it('a port that another Gateway has is never given, and given up if both have it', () => {
  const [first] = choosePorts('shop/site', [80], nothing);
  assert.ok(first);
  const taken = new Set([first.targetPort]);
  for (const known of [[], [first]]) {
    const [other] = choosePorts('shop/site', [80], { known, taken });
    assert.notEqual(other?.targetPort, first.targetPort);
  }
});

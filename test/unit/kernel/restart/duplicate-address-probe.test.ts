import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseIpAddress } from '#base';
import type { VipBinding } from '#host-network';
import { DuplicateAddressProbe } from '../../../../src/kernel/restart/duplicate-address-probe.ts';

const clock = { monotonicMs: () => performance.now() };
const bindings = [1, 2, 3].map((number): VipBinding => ({
  vip: parseIpAddress(`192.0.2.${number}`),
  device: 'eth0',
  announce: true,
}));

describe('the question whether another host has an address', () => {
  it('is asked twice, and only addresses without an answer are free', async () => {
    const asked: VipBinding[][] = [];
    const question = new DuplicateAddressProbe(
      {
        probeForVips: (wanted) => void asked.push([...wanted]),
        // The first host answers at once, and the second one only to the second question.
        listProbeReplies: (wanted) =>
          new Map(
            wanted.filter((binding) => binding === bindings[asked.length - 1]).map((each) => [each, '02::1']),
          ),
      },
      bindings,
      clock,
    );
    assert.deepEqual(await question.awaitFree(), [bindings[2]]);
    assert.deepEqual(asked, [bindings, bindings.slice(1)]);
  });

  it('is not asked for no address', async () => {
    const refuse = (): never => assert.fail('nothing to ask');
    const question = new DuplicateAddressProbe({ probeForVips: refuse, listProbeReplies: refuse }, [], clock);
    assert.deepEqual(await question.awaitFree(), []);
  });
});

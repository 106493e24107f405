import assert from 'node:assert/strict';
import { it } from 'node:test';
import {
  desiredTimeouts,
  computeReplacedTimeouts,
  originalTimeouts,
} from '../../../../src/director/host/idle-timeouts.ts';

for (const [what, tcpSeconds, current, isInCluster, expected] of [
  ["outlasts TCP's keep-alive in a cluster", undefined, 900, true, 8000],
  ["is the kernel's on a host", undefined, 900, false, 900],
  ['stays as an administrator has set it', undefined, 3600, true, 3600],
  ['follows the configuration', 900, 8000, true, 900],
] as const) {
  it(`the timeout of idle TCP connections ${what}`, () => {
    const others = { tcpFin: 120, udp: 300 };
    const configured = tcpSeconds === undefined ? {} : { tcpSeconds };
    assert.deepEqual(desiredTimeouts(configured, { ...others, tcp: current }, isInCluster), {
      ...others,
      tcp: expected,
    });
  });
}

it('cleanup restores what the configuration has replaced, and no other timeout', () => {
  const own = { tcp: 3600, tcpFin: 60, udp: 300 };
  const first = computeReplacedTimeouts(undefined, { tcpSeconds: 40 }, own, false);
  const second = computeReplacedTimeouts(
    first,
    { tcpSeconds: 50, udpSeconds: 9 },
    { ...own, tcp: 40 },
    false,
  );
  assert.deepEqual(originalTimeouts({ tcp: 50, tcpFin: 70, udp: 9 }, second), { ...own, tcpFin: 70 });
});

it("cleanup restores the kernel's value where 0.6.0 has set one", () => {
  const current = { tcp: 40, tcpFin: 120, udp: 300 };
  assert.equal(
    originalTimeouts(current, computeReplacedTimeouts(undefined, { tcpSeconds: 40 }, current, true)).tcp,
    900,
  );
  assert.equal(originalTimeouts(current, { tcp: 8000 }).tcp, 900);
});

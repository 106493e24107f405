import assert from 'node:assert/strict';
import { it } from 'node:test';
import { desiredTimeouts } from '../../../../src/director/host/idle-timeouts.ts';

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

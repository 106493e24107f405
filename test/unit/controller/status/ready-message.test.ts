import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { describeReady } from '../../../../src/controller/status/readiness.ts';
import { realServersAvailable } from '../../../../src/controller/status/servers-available.ts';

describe('the message of Ready', () => {
  it('names a refused server before missing metrics', () => {
    const ofLoad = {
      type: 'LoadSourcesAvailable',
      status: 'False',
      reason: 'FewFreshMetrics',
      message: 'No metrics.',
    };
    const refused = { reason: 'AddressOfApiServer', message: 'It is refused.' };
    assert.match(
      describeReady({}, [ofLoad], [refused]).message,
      /^It is refused.*\nFix: .*allowedControlPorts/,
    );
    assert.match(describeReady({}, [ofLoad], []).message, /^No metrics/);
  });

  it('begins with the failing clients, although some servers pass their checks', () => {
    const conditions = [
      {
        type: 'RealServersAvailable',
        status: 'True',
        reason: 'Degraded',
        message: '2 of 3 real servers are up.',
      },
      { type: 'ClientsServed', status: 'False', reason: 'NoResponse', message: 'Clients get no response.' },
    ];
    assert.match(
      describeReady({}, conditions, []).message,
      /^Clients get no response\. The other conditions/,
    );
  });

  it('does not blame the selector of a drained RealServer', () => {
    const drained = { reason: 'NoMatchingPods', message: 'No pod matches.', isIdle: true };
    const available = realServersAvailable({ assignment: {}, endpoints: { realServers: 0 } }, [], [drained]);
    assert.match(describeReady({}, [available], [drained]).message, /Fix: .*undrain/);
  });

  for (const [realServers, what] of [
    [0, 'gone'],
    [3, 'drained'],
  ])
    it(`names the sorry server when all pods are ${what}`, () => {
      const decision = { assignment: {}, endpoints: { realServers, serving: 0 } };
      const health = { worst: { reason: 'SorryServer' } };
      assert.match(
        realServersAvailable({ ...decision, health }, [], []).message,
        /sorry server takes the clients/,
      );
      assert.doesNotMatch(realServersAvailable(decision, [], []).message, /sorry/);
    });
});

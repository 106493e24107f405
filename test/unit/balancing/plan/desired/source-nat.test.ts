import assert from 'node:assert/strict';
import { it } from 'node:test';
import { desire, endpoint, podServer, realServer, slice, virtualService } from '../world.ts';

it('pods turn SNAT on, also beside machines', () => {
  const [pods, machines] = [podServer('pods', 'web'), realServer('machines', 'web', ['10.0.0.5'])];
  const hasSourceNat = (...realServers) =>
    desire({
      virtualServices: [virtualService('web')],
      realServers,
      realServerSlices: [slice(pods, [endpoint('10.0.0.6')])],
    }).packetRules.sourceNat.length > 0;
  assert.deepEqual(
    [hasSourceNat(machines), hasSourceNat(pods), hasSourceNat(pods, machines)],
    [false, true, true],
  );
});

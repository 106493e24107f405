import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { bgpPeerType, directorType } from '#cluster';
import { bgpPeer } from '../../objects/api/objects.ts';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { ClusterRig } from '../cluster-rig.ts';

onEveryServer('the status of a BGPPeer', (environment) => {
  let rig: ClusterRig;
  let name = '';
  const report = (director: string, session: object) => {
    const usual = {
      peer: name,
      address: '192.0.2.254',
      since: '2026-01-01T00:00:00Z',
      announced: 0,
      prefixes: [],
    };
    const status = { bgp: { sessions: [{ ...usual, ...session }], unannouncedPools: [] } };
    return rig.client.mergePatch(
      directorType,
      { name: environment.clusterName(director) },
      { status },
      { subresource: 'status' },
    );
  };
  const read = async () => (await rig.client.get(bgpPeerType, { name }))['status'];
  const untilSays = (expected: RegExp) =>
    time.until(`it says ${expected}`, async () => {
      const { established, conditions: [one] = [] } = (await read()) ?? {};
      return expected.test(`${established} ${one?.type} ${one?.status} ${one?.reason} ${one?.message}`);
    });
  before(async () => {
    rig = new ClusterRig(environment);
    name = environment.clusterName('router');
    for (const director of ['a', 'b']) await rig.director(director);
    await rig.client.create(bgpPeerType, bgpPeer({}, name));
    await rig.start();
  });
  after(() => rig.close());

  it('follows the sessions of the directors that it selects', async () => {
    await report('a', { state: 'Established' });
    await untilSays(/^1\/2 Established False SessionDown .*: the director does not report\.$/);
    await report('b', { state: 'Connecting', error: 'Bad peer AS' });
    await untilSays(new RegExp(`up\\. ${environment.clusterName('b')}: Bad peer AS\\.$`));
    await report('b', { state: 'Established' });
    await untilSays(/^2\/2 Established True/);
    await rig.client.mergePatch(
      bgpPeerType,
      { name },
      { spec: { nodeSelector: { matchLabels: { rack: 'none' } } } },
    );
    await untilSays(/^0\/0 Established False NoDirector/);
    assert.deepEqual(Object.keys(await read()).toSorted(), ['conditions', 'established']);
  });
});

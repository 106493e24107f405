/** The life of a kustomization of deploy/, which has the chart's default features, and then of `helm template`. */
import assert from 'node:assert/strict';
import { version } from '../../src/cli/version.ts';
import { locateRelease, previousRelease, previousVersion } from '../upgrade/releases.ts';
import { Life } from './life.ts';

const life = new Life('kustomize');
const { cluster } = life;
const previous = locateRelease(previousRelease).folder;
const directors = '--namespace=lvs-directors daemonset/lvs-director';
const template =
  'helm template lvs-operator charts/lvs-operator --namespace=lvs-system --values=test/life/values.yaml';
let uids: string;

async function apply(checkout: string, newTag: string): Promise<void> {
  await cluster.run(
    `rm -rf /run/site; mkdir /run/site; cp -r ${checkout}/deploy /run/site; cat >/run/site/kustomization.yaml
    kubectl apply --server-side -k /run/site`,
    { input: JSON.stringify({ resources: ['deploy'], images: [{ name: 'lvs-operator', newTag }] }) },
  );
}

async function rollOut(checkout: string, tag: string): Promise<void> {
  await apply(checkout, tag);
  await life.untilDirectorIs(tag);
  assert.equal(await life.readUids(), uids);
}

life.step('the previous release serves', async () => {
  await apply(previous, previousVersion);
  await cluster.waitForDefinitions();
  await cluster.run(`kubectl label node node1 networking.lvs-operator.io/director=
    ${template} --set=bgpPeers.router=null --show-only=templates/pools-and-peers.yaml | kubectl apply --server-side -f -`);
  await life.deployApplication();
  uids = await life.readUids();
});

life.step('it is upgraded', () => rollOut('.', version));
life.step('it is rolled back', () => rollOut(previous, previousVersion));

life.step('an upgrade to a missing image is corrected', async () => {
  await apply('.', 'missing');
  await life.untilDirectorLacksImage();
  await rollOut('.', version);
});

for (const cascade of ['orphan', 'foreground'])
  life.step(`replacing the DaemonSet with --cascade=${cascade} withdraws nothing`, async () => {
    await cluster.run(`kubectl delete ${directors} --cascade=${cascade}`);
    await rollOut('.', version);
  });

life.step('withdraw and a deletion leave a clean node', async () => {
  await life.backUp();
  await life.remove(() => cluster.run('lvs-operator withdraw && kubectl delete -k /run/site'));
});

life.step('the output of helm template installs again, although kubectl runs its hook at once', async () => {
  // kubectl knows the kinds of the pool and the peer only at the second attempt.
  const install = `${template} --set=controller.namespace.create=true | kubectl apply --server-side -f -`;
  await cluster.run(`${install} || ${install}`);
  await cluster.wait('--namespace=lvs-system job/lvs-withdraw --for=condition=Complete');
  await life.restore();
});

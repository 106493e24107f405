/** The life of examples/gitops/argocd.yaml, with every feature added. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parse, parseAllDocuments } from 'yaml';
import { version } from '../../src/cli/version.ts';
import { untilPasses } from '../real-cluster/until.ts';
import { locateRelease, previousRelease, previousVersion } from '../upgrade/releases.ts';
import { startArgoCd } from './argocd.ts';
import { Life } from './life.ts';

const life = new Life('argocd');
const { cluster } = life;
const application = '--namespace=argocd application/lvs-operator';
const previous = locateRelease(previousRelease).folder;
let uids: string;

function readApplications() {
  const text = readFileSync('examples/gitops/argocd.yaml', 'utf8');
  return parseAllDocuments(text.replaceAll(/https:\/\/git\.\S+/g, 'file:///run/git')).map((each) =>
    each.toJS(),
  );
}

async function applyExample(values: object = {}): Promise<void> {
  const [example] = readApplications();
  const { source } = example.spec;
  const features = parse(readFileSync('test/life/values.yaml', 'utf8'));
  const controller = { ...source.helm.valuesObject.controller, ...features.controller };
  Object.assign(source.helm.valuesObject, features, { controller }, values);
  await cluster.apply(JSON.stringify(example));
}

async function commitChartOf(checkout: string): Promise<void> {
  await cluster.run(`git init --initial-branch=main /run/git; rm -rf /run/git/charts; cp -r ${checkout}/charts /run/git
    cp -r examples /run/git; cd /run/git; git add .; git -c user.name=test -c user.email=test@example.org commit --message=change`);
}

async function untilHealthy(): Promise<void> {
  await untilPasses('the Application is healthy', async () => {
    // By itself, Argo CD looks at Git every three minutes. It removes the annotation when it has looked.
    await cluster.run(
      `kubectl annotate --overwrite ${application} argocd.argoproj.io/refresh=normal; sleep 5`,
    );
    await untilPasses(
      'it is refreshed',
      async () => !(await life.read(application, '.metadata.annotations')).includes('refresh'),
    );
    assert.equal(
      await life.read(
        application,
        '.status.operationState.phase} {.status.sync.status} {.status.health.status',
      ),
      'Succeeded Synced Healthy',
    );
    return true;
  });
}

life.step('a first installation is healthy', async () => {
  await startArgoCd(cluster);
  await commitChartOf('.');
  // Before its CRDs exist.
  await cluster.apply(JSON.stringify(readApplications()[1]));
  await applyExample();
  await cluster.wait('--for=create --namespace=lvs-system configmap/lvs-argocd-health');
  const checks = await life.read('--namespace=lvs-system configmap/lvs-argocd-health', '.data');
  await cluster.run(
    'cat >/run/checks; kubectl patch --namespace=argocd configmap/argocd-cm --patch-file=/run/checks',
    { input: `{"data": ${checks}}` },
  );
  await untilHealthy();
  await life.deployApplication();
  await life.untilIngressServes();
});

life.step('the second Application serves the pods of the quick start', async () => {
  const web = '--namespace=argocd application/web';
  await untilPasses(
    'it is healthy',
    async () => (await life.read(web, '.status.sync.status} {.status.health.status')) === 'Synced Healthy',
  );
  await cluster.wait('--for=jsonpath={.status.realServersReady}=3/3 --namespace=web lvsvs/web');
  const vip = await life.read('--namespace=web lvsvs/web', '.status.addresses[0].ip');
  await untilPasses('its VIP responds', () => cluster.run(`curl --fail --max-time 2 ${vip}`));
  await cluster.run(`kubectl delete ${web}; kubectl delete namespace web`);
});

life.step('a peer that leaves the values goes', async () => {
  await applyExample({ bgpPeers: { spine: { address: '192.0.2.200', asn: 64_513, localASN: 64_512 } } });
  await life.untilPoolsAndPeersAre('public spine');
  await untilHealthy();
});

life.step('deleting only the Application withdraws nothing', async () => {
  const generation = () =>
    life.read('--namespace=lvs-directors daemonset/lvs-director', '.metadata.generation');
  const before = await generation();
  await cluster.run(`kubectl delete ${application}`);
  await untilPasses('the hook has run', () =>
    readFileSync(cluster.sandbox.logFile('node2'), 'utf8').includes('so its directors stay'),
  );
  assert.equal(await generation(), before);
});

life.step('a new Application takes over, and goes back to the previous release', async () => {
  await commitChartOf(previous);
  await applyExample();
  await life.untilDirectorIs(previousVersion);
  await life.untilPoolsAndPeersAre('public router');
  uids = await life.readUids();
});

life.step('an upgrade follows the branch', async () => {
  await commitChartOf('.');
  await untilHealthy();
  await life.untilDirectorIs(version);
  assert.equal(await life.readUids(), uids);
});

life.step('an upgrade to a missing image is reverted', async () => {
  await applyExample({ image: { tag: 'missing' } });
  await life.untilDirectorLacksImage();
  await applyExample();
  await untilHealthy();
});

life.step('a cascading deletion leaves a clean node', async () => {
  await life.backUp();
  const finalizer = [
    { op: 'add', path: '/metadata/finalizers/-', value: 'resources-finalizer.argocd.argoproj.io' },
  ];
  await life.remove(() =>
    cluster.run(
      `kubectl patch ${application} --type=json --patch='${JSON.stringify(finalizer)}'; kubectl delete ${application}`,
    ),
  );
  await life.deleteDefinitions();
});

life.step('a second installation and the backup restore the VIP', async () => {
  await applyExample();
  await untilHealthy();
  await life.restore();
});

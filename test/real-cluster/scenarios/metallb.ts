/** docs/guides/migrate-from-metallb.md, there and back. metallb.yaml says what stands in for MetalLB. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync, rmSync, mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { TestContext } from 'node:test';
import type { Cluster } from '../cluster.ts';
import { readCommands } from '../manual.ts';
import { perlImage } from '../perl-image.ts';
import { listPods } from '../pods.ts';
import { repository } from '../run-program.ts';
import { Traffic } from '../traffic.ts';
import { untilPasses } from '../until.ts';
import { shopPods } from './shop.ts';
import { uninstallBy } from './uninstall.ts';

/** No address is the first of its pool, which a new assignment would choose. */
const services = [
  { name: 'automatic', address: '192.0.2.143', port: 80, pool: 'office' },
  { name: 'pinned', address: '192.0.2.145', port: 80, pool: 'office' },
  { name: 'pooled', address: '192.0.2.153', port: 80, pool: 'reserved' },
  { name: 'sharing-80', address: '192.0.2.147', port: 80, pool: 'office' },
  { name: 'sharing-8080', address: '192.0.2.147', port: 8080, pool: 'office' },
] as const;

const selection = 'services --selector=from=metallb';
const manifests = readFileSync(path.join(import.meta.dirname, 'metallb.yaml'), 'utf8');

const kinds = ['IPAddressPool', 'L2Advertisement', 'BGPAdvertisement', 'BGPPeer', 'BFDProfile', 'Community'];
const definitions = kinds.map((kind) => {
  const plural = `${kind.toLowerCase().replace(/y$/, 'ie')}s`;
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.metallb.io` },
    spec: {
      group: 'metallb.io',
      scope: 'Namespaced',
      names: { kind, plural },
      versions: [{ name: 'v1beta1', served: true, storage: true, schema }],
    },
  };
});
const definitionList = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: definitions });

export async function takeOverFromMetalLB(cluster: Cluster, test: TestContext): Promise<void> {
  await installMetalLB(cluster);
  await untilAllRespond(cluster);
  assert.deepEqual(await listInKernels(cluster), []);
  await keepingAddresses(cluster, test, async () => {
    await follow(cluster, 'import metallb');
    await untilPasses(
      'MetalLB has ended',
      async () => (await cluster.run('kubectl get pods -n metallb-system')) === '',
    );
    await untilAllRespond(cluster);
    assert.deepEqual(
      await listInKernels(cluster),
      services.map(({ name }) => name),
    );
  });
}

export function goBackToMetalLB(cluster: Cluster, test: TestContext): Promise<void> {
  return uninstallBy(cluster, async () => {
    await keepingAddresses(cluster, test, async () => {
      await follow(cluster, 'helm uninstall');
      await untilAllRespond(cluster);
      assert.deepEqual(await listInKernels(cluster), []);
    });
    await cluster.run('kubectl delete --filename=- --wait=false', { input: manifests });
    await cluster.run('kubectl delete --filename=-', { input: definitionList });
  });
}

/** Asserts that no Service has another address, or none, at any moment of the steps. */
async function keepingAddresses(
  cluster: Cluster,
  test: TestContext,
  steps: () => Promise<void>,
): Promise<void> {
  const published = watchAddresses(cluster, test);
  await untilPasses('the watch has listed the Services', () => published.size >= services.length);
  const traffic = new Traffic(cluster, { url: `http://${services[0].address}/`, perSecond: 2 });
  test.after(() => traffic.abort());
  await steps();
  await traffic.flows();
  test.diagnostic(traffic.summary);
  assert.deepEqual(
    [...published].toSorted(),
    services.map(({ name, address }) => `${name} ${address}`),
  );
}

async function installMetalLB(cluster: Cluster): Promise<void> {
  await Promise.all([cluster.images.push(perlImage), cluster.apply(definitionList)]);
  await cluster.waitForDefinitions();
  const pod = (await listPods(cluster, shopPods)).find(({ isReady }) => isReady);
  await cluster.apply(manifests.replace('NODE', pod?.node ?? ''));
  for (const { name, address, pool } of services) {
    const patch = JSON.stringify({
      metadata: { annotations: { 'metallb.io/ip-allocated-from-pool': pool } },
      status: { loadBalancer: { ingress: [{ ip: address }] } },
    });
    await cluster.run(
      `kubectl patch service ${name} --subresource=status --field-manager=MetalLB --type=merge --patch='${patch}'`,
    );
  }
}

/** Runs the block with this text in a folder of the reader's, which has the chart. */
async function follow(cluster: Cluster, text: string): Promise<void> {
  const cwd = path.join(cluster.folder, 'reader');
  mkdirSync(cwd, { recursive: true });
  rmSync(path.join(cwd, 'charts'), { force: true });
  symlinkSync(path.join(repository, 'charts'), path.join(cwd, 'charts'));
  for (const command of readCommands('docs/guides/migrate-from-metallb.md', text))
    await cluster.run(command.replace('lvsvs/web', 'lvsvs/automatic'), { cwd });
}

/** The client forgets its neighbours first, so that only an address that is announced now responds. */
async function untilAllRespond(cluster: Cluster): Promise<void> {
  const urls = services.map(({ address, port }) => `http://${address}:${port}/`).join(' ');
  await untilPasses('all Services respond', async () => {
    const output = await cluster.run(
      `ip neighbour flush to 192.0.2.128/27; curl --silent --show-error --fail --fail-early --max-time 5 ${urls}`,
    );
    return output.match(/^shop-/gm)?.length === services.length;
  });
}

/** The names of the Services that are in the IPVS table of any node. */
async function listInKernels(cluster: Cluster): Promise<string[]> {
  const tables = (await Promise.all(cluster.nodes.map((node) => node.run('ipvsadm --save -n')))).join('');
  return services
    .filter(({ address, port }) => tables.includes(`-t ${address}:${port} `))
    .map(({ name }) => name);
}

/** Collects `NAME ADDRESSES` of every version of the Services, until the test ends. */
function watchAddresses(cluster: Cluster, test: TestContext): ReadonlySet<string> {
  const output = String.raw`--output=jsonpath={.metadata.name} {.status.loadBalancer.ingress[*].ip}{"\n"}`;
  const watch = ['setpriv', '--pdeathsig=KILL', 'kubectl', 'get', ...selection.split(' '), '--watch', output];
  const [command = '', ...args] = cluster.onClient(watch);
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  test.after(() => child.kill());
  const seen = new Set<string>();
  createInterface({ input: child.stdout }).on('line', (line) => seen.add(line));
  return seen;
}

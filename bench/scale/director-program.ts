/** Runs in the lab: answers the questions of `lab-director.ts`. Its argument is `DirectorSetup`. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { NftablesClient } from '../../src/kernel/host-network/netfilter/nftables-client.ts';
import { openRuleChangeProbe } from '../../src/kernel/host-network/netfilter/rule-change-probe.ts';
import { formatRealServerKey, IpvsClient } from '#ipvs';
import { loadLibc } from '#netlink';
import { readBackend } from '../../test/lab/backend.ts';
import { serviceKey } from '../content.ts';
import { startKubeProxy } from '../kube-proxy.ts';
import { ProductProcess } from '../product-process.ts';
import type { DirectorSetup, Question, Usage } from './lab-director.ts';
import { loadProxyRules } from './proxy-rules.ts';
import { directorAddress, directorNode, podsPerService, targetPort } from './workload.ts';

/** The loopback address of the host, as slirp4netns shows it. */
const host = '10.0.2.2';
const { access, questionPort } = JSON.parse(process.argv[2] ?? '') as DirectorSetup;

execFileSync('ip', ['-batch', '-'], {
  input: `address add ${directorAddress}/24 dev vec0\nlink set vec0 up\n`,
});
const account = '/run/secrets/kubernetes.io/serviceaccount';
mkdirSync(account, { recursive: true });
writeFileSync(`${account}/token`, access.token);
writeFileSync(`${account}/ca.crt`, access.ca);

Object.assign(process.env, { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: access.port });

const changeWithinMs = 240_000;
const questions = connect({ host, port: questionPort, noDelay: true });

let running: ProductProcess | undefined;
let probe: ReturnType<typeof openRuleChangeProbe> | undefined;
let rulesBefore = 0;
const nftables = readBackend() === 'nft' ? new NftablesClient({ libc: loadLibc() }) : undefined;
let client: IpvsClient | undefined;

async function start({ proxy, proxyServices, product = '' }: Question): Promise<ProductProcess> {
  if (proxyServices !== undefined) loadProxyRules(proxyServices);
  probe =
    proxy !== undefined && proxy.mode !== 'ipvs' ? openRuleChangeProbe({ libc: loadLibc() }) : undefined;
  if (proxy !== undefined) return startKubeProxy({ ...proxy, node: directorNode });
  const argv = [product, 'director', '--node-name', directorNode, '--state-dir', '/tmp/state'];
  return ProductProcess.watch(spawn(process.execPath, argv, { stdio: ['ignore', 'pipe', 'pipe'] }));
}

/** Listing kube-proxy's rules would take longer than writing them, so their number has to tell. */
function countRules(): number {
  probe?.fingerprint('legacy');
  return probe?.countLegacyRules() ?? 0;
}

/**
 * A pod has five entries, and in a large cluster only one of them is removed at once. The empty chains that kube-proxy
 * creates at other times have two. A new Service has a rule even before it has pods.
 */
function hasNewRules(isNew: boolean): boolean {
  const added = countRules() - rulesBefore;
  return isNew ? added >= 3 * podsPerService : added % 2 !== 0;
}

/** kube-proxy has a chain for each Service with pods, with a rule for each pod. A commit too large to report has them all. */
function hasChangedService(events: NftablesClient): boolean {
  const changes = events.takeChanges() ?? [];
  return (
    changes === 'Lost' ||
    changes.some(
      ({ name, addedRules }) =>
        name.startsWith('service-') || (name.startsWith('KUBE-SVC-') && addedRules !== 0),
    )
  );
}

async function isInKernel({
  vip,
  rip,
  isServing,
  isBound,
  isNew = false,
}: NonNullable<Question['awaited']>): Promise<boolean> {
  if (probe !== undefined) return nftables === undefined ? hasNewRules(isNew) : hasChangedService(nftables);
  client ??= IpvsClient.open({ libc: loadLibc() });
  const server = client
    .observeRealServers(serviceKey(vip))
    .get(formatRealServerKey({ rip, port: targetPort }));
  return (server?.config.weight ?? 0) > 0 === isServing && (isBound !== true || (await isLocal(vip)));
}

function isLocal(address: string): Promise<boolean> {
  const socket = createSocket('udp4').bind({ address });
  return once(socket, 'listening')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.close());
}

for await (const line of createInterface(questions)) {
  const { awaited, ...programs } = JSON.parse(line) as Question;
  if ((programs.proxy ?? programs.product) !== undefined) running = await start(programs);
  assert.ok(running, 'There is nothing to measure.');
  running.checkAlive();
  if (awaited !== undefined) {
    const { vip, rip } = awaited;
    const beganMs = performance.now();
    while (!(await isInKernel(awaited))) {
      const waitedMs = performance.now() - beganMs;
      if (waitedMs > changeWithinMs)
        throw new Error(`${rip} of ${vip} needs more than ${changeWithinMs} ms:\n${running.log}`);
      // Asking takes the lab's only CPU from the director.
      await sleep(Math.max(3, waitedMs / 20));
    }
  } else if (probe !== undefined && nftables !== undefined) {
    // The events of a large commit come in several parts.
    while ((nftables.takeChanges() ?? []).length > 0) await sleep(10);
  } else rulesBefore = countRules();
  const usage: Usage = {
    cpuMs: running.cpuMs(),
    childrenCpuMs: running.childrenCpuMs(),
    ...running.memory(),
  };
  questions.write(`${JSON.stringify(usage)}\n`);
}
process.exit(0);

/** `npm run cluster`: a cluster that stays, for a person who tries the product or writes a scenario. */
import { fork, spawnSync } from 'node:child_process';
import { on } from 'node:events';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { until } from '../support/until.ts';
import { Cluster } from './cluster.ts';
import { faults } from './faults.ts';
import type { KeeperMessage } from './keeper.ts';
import { locateReaderFolder } from './release.ts';
import { repository } from './run-program.ts';
import { imageRepository } from './topology.ts';

const usage = `npm run cluster                        boots the cluster and leaves it running
npm run cluster -- bare                the same without a pod network and metrics, so that you can install others
npm run cluster -- shell [COMMAND...]  a shell on the client's host, with kubectl, helm, curl and lvs-operator
npm run cluster -- node1 COMMAND...    runs a command as root of node1 (or node2)
npm run cluster -- test [PATTERN]      runs the scenarios whose names match against this cluster
npm run cluster -- break FAULT...      causes faults; "repair" ends them: ${Object.keys(faults).join(', ')}
npm run cluster -- down                ends it`;

const cluster = new Cluster(path.join(repository, 'build/cluster/kept'));

async function up(kind: 'up' | 'bare'): Promise<void> {
  if (!cluster.isRunning) await startKeeper(kind);
  else if (kind === 'bare' && !cluster.isBare)
    throw new Error('A cluster with its own pod network is running. End it with: npm run cluster -- down');
  console.log(`The cluster is running.

  export KUBECONFIG=${path.join(cluster.folder, 'kubeconfig')}
  export PATH=${path.join(cluster.folder, 'bin')}:$PATH
  cd ${locateReaderFolder(cluster)}

Follow docs/tutorials/cluster.md from the helm command on, with SELECTOR=kubernetes.io/os=linux, ADDRESS=192.0.2.10
and REPOSITORY=${imageRepository}. Virtual addresses can be reached only from the client's host.

${usage}`);
}

async function startKeeper(kind: 'up' | 'bare'): Promise<void> {
  const keeper = fork(path.join(import.meta.dirname, 'keeper.ts'), [cluster.folder, kind], {
    detached: true,
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  });
  try {
    for await (const [message] of on(keeper, 'message', { close: ['disconnect'] }) as AsyncIterable<
      [KeeperMessage]
    >) {
      if ('isReady' in message) return;
      if ('failure' in message) throw new Error(message.failure);
      console.log(message.progress);
    }
    throw new Error('The process that boots the cluster was killed.');
  } finally {
    if (keeper.connected) keeper.disconnect();
    keeper.unref();
  }
}

async function down(): Promise<void> {
  if (!cluster.isRunning) return;
  process.kill(Number(readFileSync(path.join(cluster.folder, 'keeper'), 'utf8')));
  await until('the cluster has ended', () => !cluster.isRunning);
}

async function applyFaults(command: 'break' | 'repair', names: readonly string[]): Promise<void> {
  for (const name of names.length > 0 ? names : ['']) {
    const [, fault] = Object.entries(faults).find(([known]) => known === name) ?? [];
    if (fault === undefined) throw new Error(`There is no fault "${name}".\n${usage}`);
    await (command === 'break' ? fault.cause(cluster) : fault.repair(cluster));
  }
}

function runAttached([command = '', ...args]: readonly string[], env = process.env): void {
  process.exitCode = spawnSync(command, args, { stdio: 'inherit', env }).status ?? 1;
}

async function main([command = 'up', ...words]: readonly string[]): Promise<void> {
  const node = cluster.nodes.find(({ name }) => name === command);
  if (node !== undefined) process.stdout.write(await node.run(words.join(' ')));
  else if (command === 'up' || command === 'bare') await up(command);
  else if (command === 'down') await down();
  else if (command === 'break' || command === 'repair') await applyFaults(command, words);
  else if (command === 'shell') {
    const terminal = [`TERM=${process.env['TERM'] ?? 'dumb'}`, 'PS1=client# '];
    runAttached(cluster.onClient([...terminal, ...(words.length > 0 ? words : ['bash', '--norc'])]));
  } else if (command === 'test') {
    const pattern = `--test-name-pattern=${words.join(' ') || '.'}`;
    const flags = ['--test', '--test-concurrency=1', '--test-reporter=spec', pattern];
    const files = ['scenarios', 'long'].map((name) => path.join(import.meta.dirname, `${name}.test.ts`));
    runAttached([process.execPath, ...flags, ...files], { ...process.env, LVS_CLUSTER: cluster.folder });
  } else throw new Error(`There is no command "${command}".\n${usage}`);
}

try {
  await main(process.argv.slice(2));
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}

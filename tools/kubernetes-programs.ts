/** The programs of Kubernetes and a few others, for the chart and for tests. They come from conda-forge, into `build/programs`. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';

const kubernetes = '1.34';

/** Sets of packages that are installed together, so that whoever needs only helm downloads no servers. */
const clients = [`kubernetes-client=${kubernetes}`, 'kubernetes-helm=4.2'];
const servers = [`kubernetes-server=${kubernetes}`, `kubernetes-node=${kubernetes}`, 'etcd=3.4'];
const argoCd = ['argocd-cli=3.4', 'redis-server=8'];

const packagesOf = {
  kubectl: clients,
  helm: clients,
  etcd: servers,
  'kube-apiserver': servers,
  'kube-controller-manager': servers,
  'kube-scheduler': servers,
  kubelet: servers,
  'kube-proxy': servers,
  /** The plugins themselves are in ../lib/cni. */
  cnitool: ['cni-plugins=1'],
  actionlint: ['actionlint=1.7'],
  'oauth2-proxy': ['oauth2-proxy=7'],
  argocd: argoCd,
  'redis-server': argoCd,
} as const;

export type KubernetesProgram = keyof typeof packagesOf;

const programsFolder = path.resolve(import.meta.dirname, '../build/programs');

/**
 * The absolute path of the program. The first call installs it with micromamba. If that fails, the one on the PATH is taken.
 * @throws Error with the command that installs it
 */
export function findKubernetesProgram(name: KubernetesProgram): string {
  const layer = process.env['LVS_TEST_LAYER'];
  if (layer === 'unit' || layer === 'kernel')
    throw new Error(
      `"npm test" must not need ${name}. Name the test file *.real.test.ts: then the layer apiserver runs it.`,
    );
  const packages = packagesOf[name];
  // The versions are part of the name, so a changed pin is installed anew.
  const prefix = path.join(programsFolder, packages.join('_').replaceAll(/kubernetes-|=/g, ''));
  const program = path.join(prefix, 'bin', name);
  if (existsSync(program)) return program;
  const problem = install(prefix, packages);
  if (problem === undefined) return program;
  const onPath = (process.env['PATH'] ?? '')
    .split(path.delimiter)
    .map((folder) => path.resolve(folder, name))
    .find((file) => existsSync(file));
  if (onPath !== undefined) return onPath;
  throw new Error(
    `${name} is not installed, and ${problem}\nPut ${name} on the PATH, or install micromamba and run:\n` +
      `  micromamba ${createArguments(prefix, packages).join(' ')}`,
  );
}

function createArguments(prefix: string, packages: readonly string[]): string[] {
  return [
    'create',
    '--yes',
    '--override-channels',
    '--channel=conda-forge',
    `--prefix=${prefix}`,
    ...packages,
  ];
}

/** @returns why the packages cannot be installed */
function install(prefix: string, packages: readonly string[]): string | undefined {
  // Several processes may install at once: each fills a folder of its own, and the first one stays.
  const own = `${prefix}.${process.pid}`;
  mkdirSync(programsFolder, { recursive: true });
  const { error, status, stderr } = spawnSync('micromamba', [...createArguments(own, packages), '--quiet'], {
    encoding: 'utf8',
  });
  try {
    if (error !== undefined) return `micromamba cannot be run: ${error.message}.`;
    if (status !== 0) return `micromamba has failed: ${stderr.trim()}`;
    if (!existsSync(prefix)) renameSync(own, prefix);
    return undefined;
  } catch (problem) {
    if (existsSync(prefix)) return undefined;
    throw problem;
  } finally {
    rmSync(own, { recursive: true, force: true });
  }
}

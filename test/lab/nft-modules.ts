/**
 * Debian builds User-Mode Linux without the IP families of nftables. They are all in modules, so these are built again
 * from Debian's source package, and the kernel itself stays Debian's.
 */
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { downloadFiles, openArchive } from '../../tools/debian/archive.ts';
import { parseIndex, readField } from '../../tools/debian/package-index.ts';
import { run } from '../../tools/run.ts';
import { ensureHostPackages } from './host-packages.ts';
import { labCommand, labRoot, labSuite, provideLabRoot, umlKernel } from './root.ts';
import { LabUnavailable } from './unavailable.ts';

const sourcePackage = 'linux-source-6.1';

const options = [
  ...['NF_TABLES_INET', 'NF_TABLES_IPV4', 'NF_TABLES_IPV6', 'DEBUG_INFO_NONE'].map(
    (name) => `CONFIG_${name}=y`,
  ),
  ...[
    'NFT_NAT',
    'NFT_FIB_INET',
    'NFT_FIB_IPV4',
    'NFT_FIB_IPV6',
    'NFT_DUP_IPV4',
    'NFT_DUP_IPV6',
    'IP_VS_TWOS',
  ].map((name) => `CONFIG_${name}=m`),
];

/** The modules that those options add or change. */
const modules = Object.entries({
  netfilter: 'nf_tables nf_nat nft_nat nft_chain_nat nft_masq nft_redir nft_fib nft_fib_inet nft_reject_inet',
  'netfilter/ipvs': 'ip_vs_twos',
  'ipv4/netfilter': 'nft_reject_ipv4 nft_fib_ipv4 nft_dup_ipv4',
  'ipv6/netfilter': 'nft_reject_ipv6 nft_fib_ipv6 nft_dup_ipv6',
}).flatMap(([folder, names]) => names.split(' ').map((name) => `net/${folder}/${name}.ko`));

/** All of Debian's modules, with the built ones laid over them. It is in the lab's root, and so goes with its kernel. */
export const nftModules = `${umlKernel.modules}-${hash('sha256', [options, modules].join()).slice(0, 8)}`;

/** @throws LabUnavailable that names the cause */
export async function provideNftModules(progress: (line: string) => void = console.error): Promise<void> {
  await provideLabRoot(progress);
  if (existsSync(nftModules)) return;
  // The kernel's Makefile refuses a path with a space, which the checkout may have.
  const work = mkdtempSync('/var/tmp/lvs-modules-');
  try {
    ensureHostPackages(
      progress,
      Object.fromEntries(
        ['gcc', 'libc6-dev', 'make', 'flex', 'bison', 'bc', 'xz-utils'].map((name) => [
          name,
          'builds kernel modules',
        ]),
      ),
    );
    progress(
      `Building ${modules.length} modules for nftables from ${sourcePackage} (140 MB, about a minute)`,
    );
    await unpackSource(work);
    build(work);
  } catch (error) {
    throw new LabUnavailable(
      `The lab's modules for nftables could not be built; LVS_IPTABLES=legacy does without them. ${(error as Error).message}`,
    );
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

async function unpackSource(cwd: string): Promise<void> {
  const kernel = parseIndex(readFileSync(`${labRoot}/var/lib/dpkg/status`, 'utf8')).get('user-mode-linux');
  const archive = await openArchive(labSuite);
  const record = archive.index.get(sourcePackage) ?? '';
  const [needed, offered] = [readField(kernel ?? '', 'Built-Using'), readField(record, 'Version')];
  if (!needed.includes(`linux (= ${offered})`))
    throw new Error(
      `The kernel is from ${needed}, and the mirror has ${offered}. Remove ${path.relative('.', labRoot)}.`,
    );
  execFileSync('tar', ['-xf', '-'], { cwd, input: await downloadFiles(archive, record) });
  // Drivers are most of the source, and only their Kconfig files are read.
  run(['tar', '-xf', `usr/src/${sourcePackage}.tar.xz`, `--exclude=${sourcePackage}/drivers/*.[ch]`], cwd);
}

function build(work: string): void {
  const source = path.join(work, sourcePackage);
  const [release = ''] = readdirSync(umlKernel.modules);
  const debians = gunzipSync(readFileSync(`${labRoot}/usr/share/doc/user-mode-linux/config.gz`));
  writeFileSync(`${source}/.config`, [debians, ...options, ''].join('\n'));
  // Without a built kernel, modpost knows none of its symbols.
  const make = [
    'make',
    '-s',
    `-j${availableParallelism()}`,
    'ARCH=um',
    `KERNELRELEASE=${release}`,
    'KBUILD_MODPOST_WARN=1',
  ];
  for (const targets of [['olddefconfig'], ['modules_prepare'], modules]) run([...make, ...targets], source);

  const base = mkdtempSync(`${nftModules}-partial-`);
  try {
    cpSync(umlKernel.modules, `${base}/lib/modules`, { recursive: true });
    for (const file of modules) cpSync(`${source}/${file}`, `${base}/lib/modules/${release}/kernel/${file}`);
    run([...labCommand('depmod'), '--basedir', base, release]);
    // Another process may have been faster.
    if (!existsSync(nftModules)) renameSync(`${base}/lib/modules`, nftModules);
  } finally {
    rmSync(base, { recursive: true, force: true });
  }
}

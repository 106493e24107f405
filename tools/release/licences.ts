/** Which code of others the program contains, and under which licences. */
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { listParts } from '../build.ts';
import { readPackageManifest, repository, type PackageManifest } from './project.ts';

/** Licences that allow distribution as part of a program under Apache-2.0. */
const compatible = new Set([
  '0BSD',
  'Apache-2.0',
  'BlueOak-1.0.0',
  'BSD-2-Clause',
  'BSD-3-Clause',
  'ISC',
  'MIT',
  'Unlicense',
]);

export interface BundledPackage extends PackageManifest {
  /** Its licence and notice files. */
  readonly text: string;
}

/** koffi, and every npm package that the source maps of the bundle name. Each version appears once. */
export function listBundledPackages(bundle: string): BundledPackage[] {
  const folders = new Set([path.join(repository, 'node_modules/koffi')]);
  for (const map of [`${bundle}.map`, ...listParts(bundle)].filter((file) => file.endsWith('.map'))) {
    for (const source of (JSON.parse(readFileSync(map, 'utf8')) as { sources: string[] }).sources) {
      const folder = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(source)?.[0];
      if (folder !== undefined) folders.add(path.resolve(path.dirname(map), folder));
    }
  }
  const packages = [...folders].map(readBundledPackage);
  const byVersion = new Map(packages.map((each) => [`${each.name} ${each.version}`, each]));
  return [...byVersion].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, each]) => each);
}

/** @throws Error if the package must not be distributed with the program */
export function readBundledPackage(folder: string): BundledPackage {
  const { name, version, license } = readPackageManifest(folder);
  if (!compatible.has(license))
    throw new Error(
      `${name} has the licence ${license}. Replace it, or allow that in tools/release/licences.ts.`,
    );
  const files = readdirSync(folder).filter((file) => /^(?:(?:un)?licen[cs]e|copying|notice)/i.test(file));
  if (files.length === 0) throw new Error(`${name} has no licence file, so it cannot be distributed.`);
  const texts = files.toSorted().map((file) => readFileSync(path.join(folder, file), 'utf8').trim());
  return { name, version, license, text: texts.join('\n\n') };
}

/** @param node the folder of Node.js, if the package contains it */
export function formatLicences(bundle: string, node?: string): string {
  const packages = listBundledPackages(bundle);
  if (node !== undefined) packages.push({ ...readBundledPackage(node), name: 'Node.js' });
  const rule = '='.repeat(80);
  const sections = [
    'lvs-operator contains the following software.',
    ...packages.map(
      ({ name, version, license, text }) => `${rule}\n${name} ${version} (${license})\n\n${text}`,
    ),
    // These cover code that the packages have copied from others.
    `${rule}\nNotices in the sources of these packages\n\n${readFileSync(`${bundle}.LEGAL.txt`, 'utf8').trim()}`,
  ];
  return `${sections.join('\n\n')}\n`;
}

/** The software bill of materials, in CycloneDX. It lists what the packages contain, which is less than the lock file. */
import type { DebianPackage } from './debian-files.ts';
import { listBundledPackages } from './licences.ts';
import { provideNode } from './native-packages.ts';
import {
  findOwnArchitecture,
  project,
  readPackageManifest,
  readSourceDate,
  type PackageManifest,
} from './project.ts';

interface Component {
  readonly type: 'application' | 'library' | 'container';
  readonly 'bom-ref': string;
  readonly name: string;
  readonly version: string;
  readonly purl?: string;
  readonly cpe?: string;
  readonly licenses?: readonly { readonly expression: string }[];
}

/** @param debianPackages those of the image */
export function formatSbom(bundle: string, debianPackages: readonly DebianPackage[]): string {
  const { version } = readPackageManifest(provideNode(findOwnArchitecture()));
  const node: Component = {
    type: 'application',
    'bom-ref': 'node',
    name: 'node',
    version,
    purl: `pkg:generic/node@${version}`,
    cpe: `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`,
    licenses: [{ expression: 'MIT' }],
  };
  const program = { ...describeNpmPackage(project), type: 'application' } as const;
  const image = {
    type: 'container',
    'bom-ref': 'image',
    name: project.name,
    version: project.version,
  } as const;
  const libraries = [node, ...listBundledPackages(bundle).map(describeNpmPackage)];
  // A package for all architectures is in each image, but is listed once.
  const byPurl = new Map(debianPackages.map(describeDebianPackage).map((each) => [each.purl, each]));
  const debian = [...byPurl.values()];
  const dependsOn = (owner: Component, parts: readonly Component[]) => ({
    ref: owner['bom-ref'],
    dependsOn: parts.map((part) => part['bom-ref']),
  });
  const hasImage = debian.length > 0;
  const document = {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { timestamp: new Date(readSourceDate() * 1000).toISOString(), component: program },
    components: [...libraries, ...(hasImage ? [image, ...debian] : [])],
    dependencies: [
      dependsOn(program, libraries),
      ...(hasImage ? [dependsOn(image, [program, ...debian])] : []),
    ],
  };
  return `${JSON.stringify(document, undefined, 2)}\n`;
}

function describeNpmPackage({ name, version, license }: PackageManifest): Component {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`;
  return { type: 'library', 'bom-ref': purl, name, version, purl, licenses: [{ expression: license }] };
}

function describeDebianPackage({ name, version, architecture, source, release }: DebianPackage): Component {
  // Scanners look vulnerabilities up by Debian's release and the source package.
  const qualifiers = new URLSearchParams({
    arch: architecture,
    distro: `debian-${release}`,
    ...(source && { upstream: source.replace(/ \((.*)\)/, '@$1') }),
  });
  const purl = `pkg:deb/debian/${encodeURIComponent(name)}@${encodeURIComponent(version)}?${qualifiers.toString()}`;
  return { type: 'library', 'bom-ref': purl, name, version, purl };
}

/** The software bill of materials, in CycloneDX. It lists what the packages contain, which is less than the lock file. */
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

/** @param debianPackages dpkg's records of the packages in the image */
export function formatSbom(bundle: string, debianPackages: readonly string[]): string {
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
  // A package for all architectures is in each image.
  const debian = [...new Set(debianPackages)].map(describeDebianPackage);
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

function describeDebianPackage(record: string): Component {
  const field = (name: string): string => new RegExp(`^${name}: (.+)$`, 'm').exec(record)?.[1] ?? '';
  const [name, version] = [field('Package'), field('Version')];
  // Debian tracks vulnerabilities by source package. The field is "NAME" or "NAME (VERSION)".
  const source = field('Source').replace(/ \((.*)\)/, '@$1');
  const qualifiers = new URLSearchParams({
    arch: field('Architecture'),
    ...(source && { upstream: source }),
  });
  const purl = `pkg:deb/debian/${encodeURIComponent(name)}@${encodeURIComponent(version)}?${qualifiers.toString()}`;
  return { type: 'library', 'bom-ref': purl, name, version, purl };
}

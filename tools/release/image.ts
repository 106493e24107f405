/** What `docker buildx build` makes of the Dockerfile, without Docker, root or an emulator. */
import { hash } from 'node:crypto';
import { existsSync, renameSync } from 'node:fs';
import path from 'node:path';
import { assembleImage } from '../assemble-image.ts';
import { unpackPackages } from './apt-packages.ts';
import { readDockerfile } from '../dockerfile.ts';
import { imagePaths } from '../image-layout.ts';
import { listDebianPackages, type DebianPackage } from './debian-files.ts';
import { withScratch, writeTar } from './file-tree.ts';
import { OciLayout, type Descriptor } from './oci-layout.ts';
import { programFolder } from './program.ts';
import { project, readSourceDate, repository, type Architecture, type PackageOptions } from './project.ts';

/** What the image takes from the Dockerfile's base image. */
const basePackages = ['base-files', 'coreutils', 'libstdc++6'];

export const productLayers = [imagePaths.node, programFolder];

export interface ImageArchive {
  readonly file: string;
  readonly debianPackages: readonly DebianPackage[];
}

/** A fast build leaves the layers uncompressed, which gives the same image ID. */
export function buildImageArchive(
  architectures: readonly Architecture[],
  { outputFolder, isFast = false }: PackageOptions,
): Promise<ImageArchive> {
  return withScratch(async (scratch) => {
    const folder = path.join(scratch, 'layout');
    const layout = new OciLayout(folder);
    const { settings } = readDockerfile(repository);
    const images = new Map<Architecture, Descriptor>();
    const debianPackages: DebianPackage[] = [];
    for (const architecture of architectures) {
      const root = path.join(scratch, architecture);
      // A release must not miss security updates because of a cache.
      const cache = isFast ? path.join(repository, 'build/image-packages') : scratch;
      await assembleImage(root, { root: provideDebian(cache, architecture), architecture });
      const image = { root, architecture, settings, ownLayers: productLayers, isCompressed: !isFast };
      images.set(architecture, layout.addImage(image));
      debianPackages.push(...listDebianPackages(root));
    }
    layout.addIndex(project.version, images);
    const file = path.resolve(outputFolder, `lvs-operator-${project.version}.oci.tar`);
    writeTar(file, { folder, members: ['oci-layout', 'index.json', 'blobs'], date: readSourceDate() });
    return { file, debianPackages };
  });
}

/** Unpacks the Dockerfile's packages into a folder below `cache`, unless they are there. */
function provideDebian(cache: string, architecture: Architecture): string {
  const { suite, packages: installed } = readDockerfile(repository);
  const packages = [...basePackages, ...installed];
  const folder = path.join(cache, `${suite}-${architecture}-${hash('sha256', packages.join()).slice(0, 8)}`);
  if (existsSync(folder)) return folder;
  unpackPackages({ suite, architecture, packages, withSecurityUpdates: true, beside: folder }, (root) => {
    // Another process may have been faster.
    if (!existsSync(folder)) renameSync(root, folder);
  });
  return folder;
}

import { findKubernetesProgram } from '../../tools/kubernetes-programs.ts';
import { ensureHostPackages } from '../lab/host-packages.ts';

/** Installs what builds and inspects a release. */
export function provideReleaseTools(progress: (line: string) => void): void {
  ensureHostPackages(progress, {
    skopeo: 'reads the image archive',
    binutils: 'oracle: readelf',
    'man-db': 'shows the manual pages',
  });
  findKubernetesProgram('helm');
}

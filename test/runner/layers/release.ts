import { findKubernetesProgram } from '../../../tools/kubernetes-programs.ts';
import { provideReleaseTools } from '../../release/programs.ts';
import type { Layer } from './layer.ts';

/** The packages for this machine's architecture. test/long/release.test.ts builds all of them, twice. */
export const release: Layer = {
  name: 'release',
  parts: [{ files: ['test/release/*.test.ts'], place: 'own process' }],
  prepare: ({ progress }) => {
    provideReleaseTools(progress);
    findKubernetesProgram('actionlint');
  },
};

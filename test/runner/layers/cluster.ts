import type { Layer } from './layer.ts';

/** A real control plane and real nodes. They live on the host's clock, so only one cluster runs at a time. */
function clusterLayer(name: string, files: readonly string[]): Layer {
  return {
    name,
    parts: [{ files, place: 'own process' }],
    atOnce: 1,
    prepare: async ({ progress }) => {
      const { buildLatestRelease, setUpMachine } = await import('../../real-cluster/set-up.ts');
      await Promise.all([buildLatestRelease(), setUpMachine(progress)]);
    },
  };
}

export const cluster = clusterLayer('cluster', ['test/real-cluster/scenarios.test.ts']);

export const clusterLong = clusterLayer('cluster-long', [
  'test/real-cluster/{scenarios,long,dockerfile,full-disk,one-node}.test.ts',
]);

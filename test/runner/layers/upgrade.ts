import { dirname } from 'node:path';
import { findKubernetesProgram } from '../../../tools/kubernetes-programs.ts';
import { provideImagePrograms } from '../../lab/image-programs.ts';
import { provideNftModules } from '../../lab/nft-modules.ts';
import { buildRelease } from '../../upgrade/releases.ts';
import { comparedReleases, testedReleases, type UpgradeFrom } from '../../upgrade/tested-releases.ts';
import type { Layer, Part } from './layer.ts';

const outcomes: Readonly<Record<UpgradeFrom, readonly Part[]>> = {
  latest: [{ files: ['test/upgrade/outcomes/*.test.ts'], containing: /isInCi/, place: 'lab' }],
  older: [{ files: ['test/upgrade/outcomes/*.test.ts'], place: 'lab' }],
};

const helmLife = 'test/life/helm.test.ts';

function upgradeLayer(name: string, from: UpgradeFrom): Layer {
  // Only version 0.1.0 had other packet marks, and only 0.4.0 had nothing but ipsets for its relay.
  const labTests = from === 'older' ? '*' : '!(marks|relay)';
  return {
    name,
    parts: [
      ...(from === 'latest' ? [{ files: [helmLife], place: 'own process' } as const] : []),
      ...outcomes[from],
      { files: [`test/upgrade/lab/${labTests}.test.ts`], place: 'lab' },
    ],
    prepare: async ({ files, progress }) => {
      await provideNftModules(progress);
      const isOnlyOutcomes = files.every((file) => file.includes('/outcomes/'));
      for (const release of new Set([
        ...comparedReleases(true, from),
        ...(isOnlyOutcomes ? [] : testedReleases(undefined, from)),
      ])) {
        progress(`building release ${release}`);
        buildRelease(release);
      }
      if (files.includes(helmLife))
        for (const program of ['helm', 'kube-apiserver'] as const) findKubernetesProgram(program);
      if (files.includes('test/upgrade/outcomes/routes.test.ts')) await provideImagePrograms(progress);
      return {
        LVS_UPGRADE_FROM: from,
        ...(files.includes('test/upgrade/outcomes/quotas.test.ts') && {
          LVS_HELM: findKubernetesProgram('helm'),
        }),
        ...(files.includes('test/upgrade/outcomes/cluster.test.ts') && {
          LVS_KUBERNETES_PROGRAMS: dirname(findKubernetesProgram('kube-apiserver')),
        }),
      };
    },
  };
}

/** Live upgrades from the previous release. */
export const upgrade = upgradeLayer('upgrade', 'latest');

/** The same from every older release. */
export const upgradeOlder = upgradeLayer('upgrade-older', 'older');

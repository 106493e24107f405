import { browserPackages } from '../../browser/chromium.ts';
import { ensureHostPackages } from '../../lab/host-packages.ts';
import { provideNftModules } from '../../lab/nft-modules.ts';
import type { Layer } from './layer.ts';

/** The page of `lvs-operator ui` in Chromium. One file boots a lab on the host's clock, which the browser shares. */
export const browser: Layer = {
  name: 'browser',
  parts: [{ files: ['test/browser/*.test.ts'], place: 'own process' }],
  prepare: ({ progress }) => {
    ensureHostPackages(progress, browserPackages);
    return provideNftModules(progress);
  },
};

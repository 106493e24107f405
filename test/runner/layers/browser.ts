import { browserPackages } from '../../browser/chromium.ts';
import { ensureLabPackages, labPackages } from '../../lab/packages.ts';
import type { Layer } from './layer.ts';

/** The page of `lvs-operator ui` in Chromium. One file boots a lab on the host's clock, which the browser shares. */
export const browser: Layer = {
  name: 'browser',
  parts: [{ files: ['test/browser/*.test.ts'], place: 'own process' }],
  prepare: ({ progress }) => ensureLabPackages(progress, { ...labPackages, ...browserPackages }),
};

import assert from 'node:assert/strict';
import { join } from 'node:path';

/** The layer `long` installs these for the files `kube-*.test.ts`, and names their folder. */
export function findServerProgram(name: 'kube-apiserver' | 'kube-proxy' | 'etcd'): string {
  return join(process.env['LVS_KUBERNETES_PROGRAMS'] ?? assert.fail('Run: npm run test:long'), name);
}

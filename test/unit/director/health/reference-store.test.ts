import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { readReferencedPem } from '../../../../src/director/health/referenced-object.ts';
import { createFolderReferenceStore } from '../../../../src/director/health/reference-store.ts';
import { makeCertificate } from '../../lib/kube/certificates.ts';

const root = mkdtempSync(join(tmpdir(), 'certificates-'));
after(() => rmSync(root, { recursive: true }));

const store = createFolderReferenceStore(root);
const { cert, key } = makeCertificate('client');
const nothing = new Set<string>();

function write(path: string, text: string): void {
  mkdirSync(join(root, path, '..'), { recursive: true });
  writeFileSync(join(root, path), text);
}

describe('certificates in folders', () => {
  it('read like a Secret and a ConfigMap', async () => {
    write('shop/client/tls.crt', cert);
    write('shop/client/tls.key', key);
    write('shop/ca/bundle.pem', cert);
    const secret = await store.get({ kind: 'Secret', namespace: 'shop', name: 'client' }, nothing);
    assert.deepEqual(readReferencedPem('Secret', secret, ''), {
      ok: true,
      content: { kind: 'certificate', certificate: cert, key },
    });
    const configMap = await store.get(
      { kind: 'ConfigMap', namespace: 'shop', name: 'ca' },
      new Set(['bundle.pem']),
    );
    assert.deepEqual(readReferencedPem('ConfigMap', configMap, 'bundle.pem'), {
      ok: true,
      content: { kind: 'authorities', pem: cert },
    });
  });

  it('that are missing are named', async () => {
    write('shop/half/tls.crt', cert);
    const half = { kind: 'Secret', namespace: 'shop', name: 'half' } as const;
    assert.deepEqual(readReferencedPem('Secret', await store.get(half, nothing), ''), {
      ok: false,
      why: 'holds no key',
    });
    const none = { kind: 'ConfigMap', namespace: 'shop', name: 'none' } as const;
    const error = await store.get(none, nothing).catch((reason: unknown) => reason);
    assert.deepEqual(store.explain(error, none), {
      reason: 'CheckReferenceNotFound',
      text: `there is no folder ${root}/shop/none`,
    });
  });
});

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { parse } from 'yaml';
import { bcrypt } from '../../support/bcrypt.ts';
import { makeCertificate } from '../../unit/lib/kube/certificates.ts';
import type { Cluster } from '../cluster.ts';
import { readCodeBlock } from '../manual.ts';
import { startPrometheus } from '../monitoring.ts';
import { locateReaderFolder } from '../release.ts';
import { controlPlaneAddress } from '../topology.ts';
import { untilPasses } from '../until.ts';

const page = 'docs/guides/weights.md';
const [expired, current] = ['planted-expired', 'planted-current'];

/** Follows the guide with a wrong password, and then rotates the Secret. It needs the objects of the quick start. */
export async function queryProtectedPrometheus(cluster: Cluster): Promise<void> {
  const cwd = locateReaderFolder(cluster);
  const certificate = makeCertificate('prometheus', undefined, [controlPlaneAddress]);
  await startPrometheus(cluster, {
    tls_server_config: certificate,
    basic_auth_users: { lvs: bcrypt(current) },
  });
  writeFileSync(`${cwd}/ca.crt`, certificate.cert);
  const createSecret = readCodeBlock(page, 'create secret').trim();
  await cluster.run(`echo ${expired} >password; ${createSecret}`, { cwd });
  await cluster.run(
    'helm upgrade lvs-operator charts/lvs-operator -n lvs-system --reset-then-reuse-values --values -',
    {
      input: readCodeBlock(page, 'extraVolumes').replace('prometheus.monitoring.svc', controlPlaneAddress),
    },
  );
  await cluster.run('kubectl -n lvs-system rollout status deployment/lvs-controller');
  const { spec } = parse(readCodeBlock(page, 'by-prometheus'));
  await cluster.run(`kubectl patch lvsvs/web --type=merge --patch='${JSON.stringify({ spec })}'`);

  let shown = '';
  const untilExplained = (expected: RegExp) =>
    untilPasses(`the weights are explained with ${expected}`, async () => {
      // These kubelets refresh a volume only every five minutes, or when its pod changes.
      await cluster.run(`kubectl -n lvs-system annotate pods --all --overwrite asked=${Date.now()}`);
      const text = await cluster.run('lvs-operator weights explain web; kubectl get lvsvs,events -o yaml');
      shown += text;
      assert.match(text.replaceAll(/\s+/g, ' '), expected);
      return true;
    });
  await untilExplained(/status 401/);
  await cluster.run(
    `echo ${current} >password; ${createSecret} --dry-run=client -o yaml | kubectl replace -f -`,
    { cwd },
  );
  await untilExplained(/3 of 3 servers have fresh metrics/);

  const logs = await cluster.run(
    'kubectl -n lvs-system logs --selector=app.kubernetes.io/name=lvs-operator --tail=-1',
  );
  const bundle = await cluster.run('lvs-operator support-bundle && tar -xOf *.tar.gz', { cwd });
  for (const text of [logs, bundle]) assert.match(text, /status 401/);
  for (const secret of [expired, current].flatMap((one) => [one, btoa(one), btoa(`lvs:${one}`)]))
    assert.ok(!(shown + logs + bundle).includes(secret), secret);
}

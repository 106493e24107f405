/** A real Prometheus scrapes the directors and controllers, and answers each query of the dashboard and its guide. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { Cluster } from '../cluster.ts';
import { startPrometheus } from '../monitoring.ts';
import { listPodNames } from '../pods.ts';
import { controlPlaneAddress } from '../topology.ts';
import { untilPasses } from '../until.ts';
import { sampleShop, shopPods } from './shop.ts';

export async function queryDashboard(cluster: Cluster): Promise<void> {
  await cluster.run(
    'kubectl create clusterrolebinding scraper --clusterrole=system:monitoring --serviceaccount=default:default',
  );
  const edit = (spec: object) =>
    cluster.run(`kubectl patch lvsvs shop-checked --type=merge --patch='${JSON.stringify({ spec })}'`);
  await edit({ scheduler: 'wrr', weightPolicy: { type: 'InFlight' } });
  const list = (component: string, port: number) =>
    cluster.run(
      `kubectl get pods -A --selector=app.kubernetes.io/component=${component} --output='jsonpath={range .items[*]}{.status.podIP}:${port} {end}'`,
    );
  const targets = `${await list('director', 9441)} ${await list('controller', 9440)}`.trim().split(/\s+/);
  await startPrometheus(cluster, {}, [
    {
      job_name: 'lvs',
      scrape_interval: '5s',
      scheme: 'https',
      tls_config: { insecure_skip_verify: true },
      authorization: { credentials: (await cluster.run('kubectl create token default')).trim() },
      static_configs: [{ targets }],
    },
  ]);
  const query = async (text: string) => {
    const input = text.replaceAll('$virtual_service', '.*').replaceAll('$__rate_interval', '1m');
    const answer = await cluster.run(
      `curl --silent --fail-with-body --data-urlencode query@- http://${controlPlaneAddress}:9090/api/v1/query`,
      { input },
    );
    return JSON.parse(answer).data.result.map(({ metric }) => metric);
  };
  const podsIn = (series) =>
    [
      ...new Set<string>(series.flatMap(({ pod_name }) => (pod_name?.startsWith('shop') ? pod_name : []))),
    ].toSorted();
  const pods = await listPodNames(cluster, shopPods);
  const ofGuide = /^sum by[^`]+/m.exec(readFileSync('docs/guides/grafana.md', 'utf8'))[0];
  await untilPasses('the query of the guide names the pods', async () => {
    await sampleShop(cluster, 'checked');
    return isDeepStrictEqual(podsIn(await query(ofGuide)), pods);
  });
  const panels = new Map();
  for (const { title, targets: queries = [] } of JSON.parse(
    readFileSync('charts/lvs-operator/files/dashboard.json', 'utf8'),
  ).panels)
    panels.set(title, (await Promise.all(queries.map(({ expr }) => query(expr)))).flat());
  for (const title of ['Active connections by real server', 'Weights in the IPVS table', 'Computed weights'])
    assert.deepEqual(podsIn(panels.get(title)), pods, title);
  assert.ok(
    panels.get('Weights in the IPVS table').some(({ pod_name }) => pod_name === undefined),
    'nodes are shown too',
  );
  for (const title of ['VRRP master', 'Failovers']) assert.ok(panels.get(title).length > 0, title);
  await cluster.sandbox.kill('prometheus');
  await cluster.run('kubectl delete clusterrolebinding scraper');
  await edit({ scheduler: 'rr', weightPolicy: null });
}

/** The two sources of pod metrics. Both run beside the control plane, and read the kubelets. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { Cluster } from './cluster.ts';
import { controlPlaneAddress } from './topology.ts';

const metricsApiPort = 4443;

/**
 * Starts Debian's Prometheus, where scenarios/values.yaml expects it, and registers metrics.k8s.io. A bare cluster
 * must have that API already.
 * @returns the way to remove both
 */
export async function startMonitoring(cluster: Cluster): Promise<() => Promise<void>> {
  // An interrupted run may have left them.
  await killDaemons(cluster);
  if (cluster.isBare) {
    await cluster.wait('--for=condition=Available apiservice/v1beta1.metrics.k8s.io');
    await startPrometheus(cluster);
    return () => killDaemons(cluster);
  }
  await Promise.all([startPrometheus(cluster), startMetricsApi(cluster)]);
  return async () => {
    // While an APIService has no server, discovery fails and no namespace can be deleted.
    await cluster.run('kubectl delete --filename=-', { input: describeMetricsApi(cluster) });
    await killDaemons(cluster);
  };
}

async function killDaemons({ sandbox }: Cluster): Promise<void> {
  for (const name of ['prometheus', 'metrics-api']) if (await sandbox.isAlive(name)) await sandbox.kill(name);
}

/** @param web its settings for TLS and passwords */
export async function startPrometheus(
  { sandbox }: Cluster,
  web: object = {},
  jobs: readonly object[] = [],
): Promise<void> {
  const kubelets = {
    job_name: 'cadvisor',
    scrape_interval: '10s',
    scheme: 'https',
    metrics_path: '/metrics/cadvisor',
    tls_config: { ca_file: 'pki/ca.crt', cert_file: 'pki/root.crt', key_file: 'pki/root.key' },
    kubernetes_sd_configs: [{ role: 'node', kubeconfig_file: 'pki/root.conf' }],
  };
  await sandbox.run(['tee', '/run/root/cluster/prometheus.yml'], {
    input: JSON.stringify({ scrape_configs: [kubelets, ...jobs] }),
  });
  await sandbox.run(['tee', '/run/root/cluster/web.yml'], { input: JSON.stringify(web) });
  await sandbox.start('prometheus', [
    'chroot',
    '/run/root',
    'prometheus',
    '--config.file=/cluster/prometheus.yml',
    '--web.config.file=/cluster/web.yml',
    '--storage.tsdb.path=/cluster/prometheus',
    `--web.listen-address=${controlPlaneAddress}:9090`,
  ]);
}

async function startMetricsApi(cluster: Cluster): Promise<void> {
  await cluster.pki.issue('metrics-api', '/CN=metrics-api', 'DNS:metrics-api.kube-system.svc');
  const program = path.join(import.meta.dirname, 'metrics-api.ts');
  await cluster.sandbox.start('metrics-api', [
    process.execPath,
    program,
    cluster.folder,
    `${metricsApiPort}`,
  ]);
  await cluster.apply(describeMetricsApi(cluster));
  await cluster.wait('--for=condition=Available apiservice/v1beta1.metrics.k8s.io');
}

function describeMetricsApi({ pki }: Cluster): string {
  return `
apiVersion: v1
kind: Service
metadata: { name: metrics-api, namespace: kube-system }
spec: { ports: [{ name: https, port: 443 }] }
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: metrics-api, namespace: kube-system, labels: { kubernetes.io/service-name: metrics-api } }
addressType: IPv4
endpoints: [{ addresses: [${controlPlaneAddress}], conditions: { ready: true } }]
ports: [{ name: https, port: ${metricsApiPort} }]
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: { name: v1beta1.metrics.k8s.io }
spec:
  group: metrics.k8s.io
  version: v1beta1
  groupPriorityMinimum: 100
  versionPriority: 100
  service: { name: metrics-api, namespace: kube-system }
  caBundle: ${readFileSync(pki.file('ca.crt'), 'base64')}`;
}

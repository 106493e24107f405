import assert from 'node:assert/strict';
import type { Cluster } from '../cluster.ts';
import { sampleShop, untilAllPodsRespond } from './shop.ts';

export async function routeHttps(cluster: Cluster): Promise<void> {
  await cluster.wait('--for=condition=Programmed gateway/site');
  await cluster.wait(
    `'--for=jsonpath={.status.parents[0].conditions[?(@.type=="Accepted")].status}=True' httproute/shop`,
  );
  // curl verifies the certificate.
  await untilAllPodsRespond(cluster, 'gateway');
  await assert.rejects(sampleShop(cluster, 'gateway', 'other.example.org'), /returned error: 404/);
}

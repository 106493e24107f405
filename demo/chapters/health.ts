import { fieldsOf, realServerType } from '#cluster';
import { productFile } from '../../test/lab/director-process.ts';
import { sendRequests } from '../../test/lab/traffic.ts';
import { until } from '../../test/support/until.ts';
import { chapter, observe, say, showCommand } from '../screen.ts';
import type { Pod, Stage } from '../stage.ts';
import type { Web } from '../web.ts';

export async function failCheck(stage: Stage, web: Web): Promise<void> {
  const [first, sick, third] = stage.pods;
  chapter('A pod fails its health check');
  say(`${sick.name} now responds with status 503, but Kubernetes still calls it ready.`);
  sick.worker.setStatus(503);
  await web.untilServing([first, third]);
  await observeShares(stage, web, [first, third]);
  await until('the controller has reported it', async () => {
    const { status } = await stage.cluster.objects.get(realServerType, 'web');
    return fieldsOf(status)['endpointsReady'] === '2/3';
  });
  // Live figures would need a kubelet.
  const argv = ['status', '--live-timeout=0', `--kubeconfig=${stage.cluster.kubeconfig}`];
  const { stdout, stderr } = await stage.network.client.run([process.execPath, productFile, ...argv]);
  showCommand('lvs-operator status', stdout + stderr);
  observe('The status names the request and the response.', /503,\s+expected/.test(stdout));
  sick.worker.setStatus(200);
  await web.untilServing(stage.pods);
  say(`${sick.name} is repaired, and gets clients again.`);
}

/** Sends requests, and expects responses from exactly these pods. */
export async function observeShares(
  { network, pods }: Stage,
  web: Web,
  serving: readonly Pod[],
): Promise<void> {
  const job = { host: web.vip, port: 80, count: 60, concurrency: 1 };
  const { sent, byServer, failed } = await sendRequests(network.client, job);
  const shares = pods.map(({ name, host }) => `${byServer[host.name] ?? 0} to ${name}`).join(', ');
  const isRight = pods.every((pod) => pod.host.name in byServer === serving.includes(pod));
  observe(`Of ${sent} requests, ${shares}; ${failed} failed.`, failed === 0 && isRight);
}

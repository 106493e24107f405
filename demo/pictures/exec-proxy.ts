/** The live page reads its figures by `pods/exec`, which the API server of the tests lacks. This proxy adds it. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect } from 'node:tls';
import { podType } from '#cluster';
import { directorAccount } from '../../test/chart/deployment.ts';
import { productFile } from '../../test/lab/director-process.ts';
import { startKubelet } from '../../test/unit/admin/cluster-overview/fake-kubelet.ts';
import type { Stage } from '../stage.ts';

/** @returns the file of a kubeconfig that leads to the proxy */
export async function startExecProxy({ cluster, directors }: Stage): Promise<string> {
  const byPod = new Map(directors.map((director, index) => [`director-node${index + 1}`, director]));
  const objects = cluster.objectsIn(directorAccount.namespace);
  for (const pod of byPod.keys()) {
    await objects.patch(podType, pod, { spec: { hostNetwork: true } });
    await objects.patch(podType, pod, { status: { phase: 'Running' } }, 'status');
  }
  const kubelet = await startKubelet((exec) => {
    const director = byPod.get(exec.pod);
    director?.host
      .spawn([
        process.execPath,
        productFile,
        'stats',
        `--state-dir=${director.stateDirectory}`,
        ...exec.command.slice(2),
      ])
      .on('close', () => exec.exit())
      .stdout?.on('data', (chunk) => exec.print(String(chunk)));
  });
  const proxy = createServer((incoming, response) => {
    const { url, method, headers } = incoming;
    // That server has no discovery either, and such requests only have to succeed.
    if (/^\/apis\/[^/]+(?:\/v\w+)?$/.test(url ?? ''))
      return void response.setHeader('content-type', 'application/json').end('{}');
    const forwarded = request(`${cluster.server.url}${url}`, { method, headers }, (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers).flushHeaders();
      answer.pipe(response);
    });
    incoming.pipe(forwarded).on('error', () => response.destroy());
  }).on('upgrade', ({ url = '', headers }, socket) => {
    const upstream = connect({ host: '127.0.0.1', port: kubelet.port, rejectUnauthorized: false });
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
    upstream.write(
      `GET ${url.replace(/.*namespaces\/(.+)\/pods/, '/exec/$1')} HTTP/1.1\r\n${lines.join('')}\r\n`,
    );
    socket
      .pipe(upstream)
      .pipe(socket)
      .on('error', () => upstream.destroy());
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const file = `${cluster.ownKubeconfig}-exec`;
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  writeFileSync(file, readFileSync(cluster.ownKubeconfig, 'utf8').replace(cluster.server.url, url));
  return file;
}

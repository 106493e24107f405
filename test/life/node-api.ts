/** The API server, as kubelet.ts sees it. It imports no package, because that takes seconds in the lab. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { controlPlaneAddress } from '../real-cluster/topology.ts';

export class NodeApi {
  readonly tls: Readonly<Record<'ca' | 'cert' | 'key', string>>;

  constructor(pkiFolder: string) {
    const read = (name: string) => readFileSync(`${pkiFolder}/${name}`, 'utf8');
    this.tls = { ca: read('ca.crt'), cert: read('root.crt'), key: read('root.key') };
  }

  async open(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const headers = {
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
    };
    const sent = request(`https://${controlPlaneAddress}:6443/api/v1/${path}`, {
      ...this.tls,
      method,
      headers,
    });
    const [response] = (await once(sent.end(JSON.stringify(body)), 'response')) as [IncomingMessage];
    if (Number(response.statusCode) >= 300) throw new Error(`${method} ${path}: ${await text(response)}`);
    return response;
  }

  async ask<T>(method: string, path: string, body?: object): Promise<T> {
    return JSON.parse(await text(await this.open(method, path, body)));
  }
}

/** Boots lab-program.ts, and makes its `lvs-operator ui` reachable on a loopback port of this machine. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { buildProduct } from '../../tools/build.ts';
import { makeCaller, type Caller } from '../lab/file-calls.ts';
import { bootLab, describeLabResult, type LabOptions } from '../lab/kernel.ts';
import { fastStarts, prepareFastStarts } from '../runner/fast-starts.ts';
import type { LabFunctions } from './lab-program.ts';

export interface PageLab<Functions = LabFunctions> {
  /** The printed link with another port, as behind `ssh -L`. */
  readonly url: string;
  readonly call: Caller<Functions>;
  /** Aborted when the lab has ended, for example by Ctrl-C. */
  readonly ended: AbortSignal;
  stop(): Promise<void>;
}

/** @param isWhole adds a second director and an L7 switch with a route, for the demo */
export function bootPageLab({ isWhole = false } = {}): Promise<PageLab> {
  return bootPageProgram('test/browser/lab-program.ts', isWhole ? ['--whole'] : []);
}

/** Boots any program that serves the calls `relay` and `linkPath`. */
export async function bootPageProgram<Functions>(
  entry: string,
  flags: readonly string[],
  options: LabOptions = {},
): Promise<PageLab<Functions>> {
  await prepareFastStarts(await buildProduct());
  const program = await buildProduct({
    entry,
    outfile: `build/browser/${path.basename(entry, '.ts')}.mjs`,
  });
  const [stopping, ended] = [new AbortController(), new AbortController()];
  const ready = Promise.withResolvers<string>();
  let output = '';
  const onStdout = (chunk: string): void => {
    const scratch = /^ready in (.*)\n/m.exec((output += chunk))?.[1];
    if (scratch !== undefined) ready.resolve(scratch);
  };
  const running = bootLab(
    { argv: [process.execPath, program.file, ...flags], env: fastStarts.lab },
    { prefaults: true, ...options, onStdout, signal: stopping.signal },
  )
    .then((result) => ready.reject(new Error(`The lab's program ${describeLabResult(result)}`)), ready.reject)
    .finally(() => ended.abort());
  const call = makeCaller<Functions & LabFunctions>(await ready.promise, ended.signal);

  const relay = createServer(({ method = 'GET', url = '/', headers }, response) => {
    call('relay', method, url, headers).then(
      (answer) => response.writeHead(answer.status, answer.headers).end(Buffer.from(answer.body, 'base64')),
      () => response.destroy(),
    );
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  ended.signal.addEventListener('abort', () => relay.close().closeAllConnections());
  return {
    url: `http://127.0.0.1:${(relay.address() as AddressInfo).port}${await call('linkPath')}`,
    call,
    ended: ended.signal,
    stop: () => (stopping.abort(), running),
  };
}

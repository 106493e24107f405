import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, it } from 'node:test';
import { runCommand } from '../../cli/run-command.ts';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';

describe('the status of a cluster that cannot be read', () => {
  const rows: [scenario: string, code: number | undefined, message: RegExp][] = [
    ['lacks our CRDs', 404, /: lvs-operator is not installed in context prod: .* Install the chart/],
    [
      'rejects the credentials',
      401,
      /: The API server of context prod rejects your credentials: .* Log in again/,
    ],
    ['drops connections', undefined, /: The API server of context prod cannot be reached: /],
  ];
  for (const [scenario, code, message] of rows) {
    it(`is one line if the API server ${scenario}`, async (test) => {
      const server = createServer((request, response) =>
        code === undefined ? request.destroy() : response.writeHead(code).end('{}'),
      );
      await once(server.listen(0, '127.0.0.1'), 'listening');
      test.after(() => server.close());
      using folder = temporaryFolder({
        config: JSON.stringify({
          clusters: [
            { name: 'c', cluster: { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` } },
          ],
          contexts: [{ name: 'prod', context: { cluster: 'c' } }],
        }),
      });
      const ran = await runCommand(['--context', 'prod', 'status'], { KUBECONFIG: `${folder.path}/config` });
      assert.deepEqual([ran.code, ran.stdout, ran.stderr.split('\n').length], [1, '', 2]);
      assert.match(ran.stderr, message);
    });
  }
});

import { once } from 'node:events';
import { createServer } from 'node:net';
import path from 'node:path';
import { describe, it } from 'node:test';
import { describeRequest } from '../../../src/l7/switch/access-log/entry.ts';
import { parseLogLine } from '../../../src/l7/switch/configuration/log-format.ts';
import { parseCounters, readServerCounters } from '../../../src/l7/switch/haproxy/counters.ts';
import { readServers } from '../../../src/l7/switch/haproxy/run-time-changes.ts';
import { listWorkers } from '../../../src/l7/switch/haproxy/workers.ts';
import { temporaryFolder } from '../objects/manifests/temporary-folder.ts';
import { fuzz, fuzzAsync } from './fuzz.ts';
import { mutateText } from './mutations.ts';
import { textsOf } from './samples.ts';

const readers: Readonly<Record<string, (socket: string) => Promise<unknown>>> = {
  'show stat -1 4': (socket) => readServerCounters(socket, [1, 2], 2),
  'show servers state': async (socket) => {
    const servers = await readServers(socket);
    return [0, 1].flatMap((backend) => [0, 1].map((slot) => servers(backend, slot)));
  },
  'show proc': listWorkers,
};

describe("fuzzing HAProxy's output", () => {
  it('show stat -1 3', () =>
    fuzz({ samples: textsOf(/^show stat -1 3/), mutate: mutateText, parse: parseCounters }));

  for (const [command, read] of Object.entries(readers))
    it(command, async () => {
      using folder = temporaryFolder();
      const socket = path.join(folder.path, 'haproxy.sock');
      let answer = '';
      await using server = createServer((client) => client.once('data', () => client.end(answer)));
      await once(server.listen(socket), 'listening');
      await fuzzAsync({
        samples: textsOf(new RegExp(`^${command}`)),
        mutate: mutateText,
        parse: (text) => {
          answer = text;
          return read(socket);
        },
      });
    });

  it('log lines', () =>
    fuzz({
      samples: [
        '192.0.2.200 - l1 b1 s1 1@a 198.51.100.11 80 -- 0 154 0 - - - - c2hvcA== 2 1 200 R0VU L2NhcnQ= HTTP/1.1 1\n',
        '2001:db8::1 - l1 b2 <NOSRV> - - - SC 3 217 -1 - - - - c2hvcA== 3004 -1 503 R0VU Lw== HTTP/1.1 2\n',
      ],
      mutate: mutateText,
      parse: (text) => describeRequest(parseLogLine(`token ${text}`, 'token') ?? {}, undefined),
    }));
});

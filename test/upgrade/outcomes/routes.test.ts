import { once } from 'node:events';
import http2 from 'node:http2';
import { before } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { backend, backendRef, gatewayRoute } from '../../kernel/switch-objects.ts';
import { runInLab } from '../../lab/host.ts';
import { request } from '../../lab/http-client.ts';
import { findImageProgram } from '../../lab/image-programs.ts';
import { compareOutcomes } from './compare-outcomes.ts';
import { startPassingSwitch, startSwitch } from './switch-site.ts';

// The timeouts of a route need the image's HAProxy.
before(() => runInLab(['mount', '--bind', findImageProgram('haproxy'), '/usr/sbin/haproxy']));

const backendRefs = [backendRef('app')];
const route = gatewayRoute('web', 'site', [{ backendRefs }], ['web.example.org']);

compareOutcomes('raw UTF-8 over HTTP/2', {
  right: { escaped: 200, inQuery: 200, inPath: 400 },
  setUp: async (program, context) => {
    const { processes, connect } = await startSwitch(program, context, [route]);
    const ask = async (path: string) => {
      const socket = await connect();
      const session = http2.connect('http://web.example.org', { createConnection: () => socket });
      const [headers] = await once(
        session.request({ ':path': Buffer.from(path).toString('latin1') }),
        'response',
      );
      session.destroy();
      return headers[':status'];
    };
    const observe = async () => ({
      escaped: await ask('/%C3%BC'),
      inQuery: await ask('/?ü'),
      inPath: await ask('/ü'),
    });
    return { processes, observe };
  },
});

for (const [name, namespace, isServed] of [
  ['a paused upload beside its own GRPCRoute', 'default', true],
  ["a paused upload beside another namespace's GRPCRoute", 'other', false],
] as const)
  compareOutcomes(name, {
    right: { isServed },
    setUp: async (program, context) => {
      const calls = gatewayRoute(
        'calls',
        'site',
        [{ backendRefs: [backendRef('calls')] }],
        ['calls.example.org'],
      )
        .replace('HTTPRoute', 'GRPCRoute')
        .replace('"name":"site"', '$&,"namespace":"default"')
        .replace('"name":"calls"', `$&,"namespace":"${namespace}"`);
      const servers = backend('calls', ['198.51.100.12']).replace(
        'name: calls',
        `$&, namespace: ${namespace}`,
      );
      const { processes, connect } = await startSwitch(program, context, [route, calls, servers]);
      const observe = async () => {
        const socket = await connect();
        const body = 'the end\r\n\r\n';
        let response = '';
        socket.on('data', (bytes) => (response += bytes.toString()));
        socket.write(
          `${request('POST /', 'web.example.org', `Content-Length: ${100_000 + body.length}`)}${'x'.repeat(100_000)}`,
        );
        await sleep(70_000);
        socket.write(body);
        await sleep(2000);
        socket.destroy();
        return { isServed: response.startsWith('HTTP/1.1 200') };
      };
      return { processes, observe };
    },
  });

compareOutcomes('many connections of one TLSRoute', {
  right: { isAnyRefused: true },
  setUp: async (program, context) => {
    const { processes, greet } = await startPassingSwitch(program, context);
    const observe = async () => {
      const held = await Promise.all(Array(195).fill('app.org').map(greet));
      await sleep(2000);
      const isAnyRefused = held.some(({ destroyed }) => destroyed);
      for (const socket of held) socket.destroy();
      return { isAnyRefused };
    };
    return { processes, observe };
  },
});

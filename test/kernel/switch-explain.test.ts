import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { createLogger } from '../../src/cli/process/logger.ts';
import { explainRequest } from '../../src/l7/switch/desired/explain-request.ts';
import { toParsed } from '../support/parsed.ts';
import { until } from '../support/until.ts';
import { SwitchRig, route, serverRef } from './switch-rig.ts';

/** `routes explain` names the same rule as the access log of a real HAProxy. */

const rule = (match) => ({ matches: [match], backendRefs: [serverRef(1)] });
const pattern = (value, name) => ({ type: 'RegularExpression', value, ...(name && { name }) });
const call = (method) => ({ matches: [{ method }], backendRefs: [serverRef(99)] });
const routes = [
  route(
    'www',
    [
      { path: { type: 'Exact', value: '/a' } },
      { path: { value: '/a/' } },
      { path: { value: '/a/b' }, method: 'POST' },
      { path: { value: '/a' }, headers: [{ name: 'Version', value: 'two' }] },
      { path: { value: '/a' }, headers: [pattern('t[a-z]+e', 'version')], method: 'GET' },
      { path: { value: '/b' }, queryParams: [{ name: 'q', value: 'a é' }] },
      { path: { value: '/b' }, queryParams: [pattern('[0-9]*', 'q')] },
      { path: pattern('/a/[0-9]+') },
      { path: { value: '/~c' } },
      { path: { value: '/ab' }, headers: [{ name: 'X-Forwarded-Proto', value: 'http' }], method: 'GET' },
    ].map(rule),
    ['www.example.org'],
  ),
  route('wild', [{ path: { value: '/b' }, method: 'POST' }, { path: { value: '/p.S' } }].map(rule), [
    '*.example.org',
  ]),
  route('any', [rule({ headers: [{ name: 'version', value: 'two' }] })]),
  toParsed({
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind: 'GRPCRoute',
    metadata: { name: 'calls' },
    spec: {
      parentRefs: [
        { group: 'networking.lvs-operator.io', kind: 'VirtualService', name: 'web', sectionName: 'http' },
      ],
      hostnames: ['www.example.org'],
      rules: [
        { service: 'p.S', method: 'Get' },
        { type: 'RegularExpression', service: 'p\\..*', method: 'L.*' },
      ].map(call),
    },
  }),
];

const lines = [];
let base, rig, log;
before(async () => {
  const logger = createLogger({ level: 'info' }, 'json', (line) => lines.push(JSON.parse(line)));
  base = await SwitchRig.start(1);
  ({ rig, log } = await base.startLogging({ logger, accessLogger: logger }));
  await rig.apply(routes);
  log.setNames(rig.desired);
});
after(async () => {
  await rig.stop();
  log.close();
  await base.stop();
});

const targets =
  `/ /a /a/ /ab /%61/b /a/b/c /a/12 /a/12/ /a//b /a/../b /a/%2e%2e /a/%zz /%7ec /p.S/Get /p.S/List /p.S
  /./a /a/./b /a/./12 /a/b/./c /a/b/.%2Fc /%2e/a/b /a/. /b/./c?q=1
  /b /b?q=a+%c3%a9 /b?%71=a%20%C3%A9 /b?q= /b?q /b?q=x&q=1 /b?x=1;q=1 /b?xq=1 /b?q=%zz /b?x&q=12`.split(
    /\s+/,
  );
const variants = [
  ['GET', {}],
  ['POST', { 'content-type': 'application/grpc+proto' }],
  ['GET', { version: 'three', 'x-forwarded-proto': 'https' }],
  ['GET', { version: ['one', 'two'] }],
] as const;

it('agrees with HAProxy on every request, and every rule gets one', async () => {
  const seen = new Set();
  for (const host of ['www.example.org', 'a.b.example.org', 'example.org'])
    for (const [method, headers] of variants) {
      const from = lines.length;
      for (const path of targets) await rig.ask({ host, path, method, headers });
      await until('all requests are logged', () => lines.length === from + targets.length);
      const explained = targets.map((target) => {
        const [path, query = ''] = target.split('?');
        const pairs = Object.entries(headers).flatMap(([name, values]) =>
          [values].flat().map((one) => [name, one]),
        );
        const question = { scheme: 'http', port: 80, host, method, path, query, headers: pairs };
        const [{ match, refusal }] = explainRequest(rig.desired, question);
        if (match) seen.add(`${match.route} ${match.rule}`);
        return `${path} ${match ? `${match.route} ${match.rule}` : refusal.slice(0, 3)}`;
      });
      const logged = lines
        .slice(from)
        .map(
          (line) =>
            `${line.path} ${line.route && line.status !== 400 ? `${line.route} ${line.rule}` : line.status}`,
        );
      // The threads of HAProxy may log in another order.
      assert.deepEqual(
        explained.toSorted(),
        logged.toSorted(),
        `${method} ${host} ${JSON.stringify(headers)}`,
      );
    }
  assert.equal(seen.size, rig.desired.rules.size);
});

import assert from 'node:assert/strict';
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, describe, it } from 'node:test';
import { ownObject } from '../../support/objects.ts';
import { runCommand } from './run-command.ts';

const folder = mkdtempSync(path.join(tmpdir(), 'lvs-hints-'));
after(() => rmSync(folder, { recursive: true }));
const read = (file: string) => readFileSync(file, 'utf8');

function validate(documents: readonly unknown[], to = 'cluster') {
  const file = path.join(folder, 'web.yaml');
  writeFileSync(
    file,
    documents.map((one) => (typeof one === 'string' ? one : JSON.stringify(one))).join('\n---\n'),
  );
  return runCommand(['validate', '--to', to, file]);
}

describe('a usual mistake is told its fix', () => {
  const web = (spec = {}) => ownObject('VirtualService', 'web', { ports: [{ port: 80 }], ...spec });
  const pods = (app: string, spec = {}) =>
    ownObject('RealServer', app, {
      virtualServiceRef: { name: 'web' },
      podSelector: { matchLabels: { app } },
      ...spec,
    });
  const ports = [
    { name: 'a', port: 80 },
    { name: 'b', port: 443 },
  ];
  const service = (key: string) => ({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'web', annotations: { [`networking.lvs-operator.io/${key}`]: 'x' } },
    spec: { type: 'LoadBalancer', ports: [{ port: 80 }], selector: { app: 'web' } },
  });
  const canary = (more = {}) => [
    web(),
    pods('old', { weight: 90, ...more }),
    pods('new', { weight: 10, ...more }),
  ];
  const silent = /^\d objects.*no errors\n$/;
  const shared = /note: .*:80 and TCP \S+:443 .*both lead to port 8080 of the same pods by NAT/;
  const toOnePort = ports.map((one) => ({ ...one, targetPort: 8080 }));
  const second = { ...web(), metadata: { name: 'two' } };
  for (const [title, documents, code, output] of [
    ['two ports with one target port', [web({ ports: toOnePort }), pods('web')], 0, shared],
    [
      'the same in a Service',
      [
        {
          ...service('scheduler'),
          metadata: { name: 'web' },
          spec: {
            ...service('').spec,
            ports: toOnePort,
            loadBalancerClass: 'networking.lvs-operator.io/lvs',
          },
        },
      ],
      0,
      shared,
    ],
    [
      'two VIPs for the same pods',
      [
        web(),
        pods('web'),
        second,
        { ...pods('web', { virtualServiceRef: { name: 'two' } }), metadata: { name: 'two' } },
      ],
      0,
      /of VirtualService default\/two both lead to port 80 of the same pods/,
    ],
    ...['http', 'https', 'grpc', 'smtp'].map((type) => [
      `any two ports with one ${type} check`,
      [
        web({
          ports: [
            { name: 'a', port: 7000 },
            { name: 'b', port: 7001 },
          ],
          healthCheck: { [type]: {} },
        }),
        pods('web'),
      ],
      0,
      new RegExp(`note: .*The ${type} check has no port and covers the ports 7000, 7001`),
    ]),
    ['two ports with their own target ports', [web({ ports }), pods('web')], 0, silent],
    [
      '80 and 443 with one check',
      [web({ ports, healthCheck: { http: {} } }), pods('web')],
      0,
      /port 443.*healthCheck.port/,
    ],
    ['a check with its port', [web({ ports, healthCheck: { http: {}, port: 80 } }), pods('web')], 0, silent],
    ['weights that look like shares', canary(), 0, /note: .*90 to 10, write weightOf: Group in old and new/],
    ['weights that are shares', canary({ weightOf: 'Group' }), 0, silent],
    ['a drain on a Service', [service('drain')], 0, /warning: .*it is for a Pod or Node/],
    ['source ranges that would be ignored', [service('source-ranges')], 1, /There is no annotation/],
    ['a word of a Service', [web({ sessionAffinity: 'ClientIP' })], 1, /write spec.persistence/],
    [
      'a named port for machines',
      [
        web({ ports: [{ port: 80, targetPort: 'http' }] }),
        pods('web', { podSelector: undefined, addresses: ['198.51.100.1'] }),
      ],
      1,
      /list the numbers under ports/,
    ],
  ])
    it(title, async () => {
      const result = await validate(documents);
      assert.match(result.stdout, output);
      assert.equal(result.code, code);
    });

  it('manifests for a cluster', async () => {
    assert.match((await validate([web(), pods('web')], 'files')).stdout, /--to cluster\.\n$/);
    assert.doesNotMatch((await validate([web()], 'files')).stdout, /--to cluster/);
  });

  it('kubectl explain has the words of a Service, a probe and MetalLB', () => {
    const text = globSync('crds/*.yaml').map(read).join('').replaceAll(/\s+/g, ' ');
    for (const word of ['sessionAffinity', 'scheme', 'myASN'])
      assert.match(text, new RegExp(`Related in (Kubernetes|MetalLB): ${word}\\.`));
  });

  it('kubectl explain offers no field in the place of a setting that pods still need', () => {
    const text = globSync('crds/*.yaml').map(read).join('').replaceAll(/\s+/g, ' ');
    const offer = /(instead of|Related in)[^.]*(readinessProbe|livenessProbe|terminationGracePeriodSeconds)/;
    assert.equal(offer.exec(text)?.[0], undefined);
  });
});

describe('the alternatives in the comments of examples', () => {
  const schedulersIn = (file: string, line: RegExp) =>
    line.exec(read(`examples/${file}`))[0].match(/\b(w?rr|w?lc|sed|nq|[dms]h|twos|fo|ovf)\b/g);
  for (const [file, from, to] of [
    ...schedulersIn('quick-start/web.yaml', /# scheduler.*/).map((name) => [
      'quick-start/web.yaml',
      /# scheduler.*/,
      `scheduler: ${name}`,
    ]),
    ...schedulersIn('cluster/weights.yaml', /#.*treat weights as shares/).map((name) => [
      'cluster/weights.yaml',
      /(?<=as shares.*\n +)scheduler: \w+/,
      `scheduler: ${name}`,
    ]),
    ['standalone/database.yaml', /tcp:.*(\n {6}.*)*/, 'http: {path: /primary}\n    port: 8008'],
    ['standalone/nat.yaml', /method: NAT/, 'sourceNAT: true'],
    ['standalone/web.yaml', /persistence:/, 'persistence:\n    ipv4PrefixLength: 24'],
  ])
    it(`${file} with ${to.replaceAll(/\s+/g, ' ')}`, async () => {
      const text = read(`examples/${file}`);
      assert.match(text, from);
      assert.match((await validate([text.replace(from, to)])).stdout, /no errors\n$/);
    });

  it('examples/README.md names every folder', () => {
    for (const name of globSync('*/', { cwd: 'examples' }))
      assert.ok(read('examples/README.md').includes(`](${name}`), name);
  });
});

import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { schedulerNames } from '#api';
import { temporaryFolder } from '../objects/manifests/temporary-folder.ts';
import { runCommand } from './run-command.ts';
import { runProduct } from './run-product.ts';

const repository = path.resolve(import.meta.dirname, '../../..');
const apiVersion = 'apiVersion: networking.lvs-operator.io/v1alpha1\n';

const pool = `${apiVersion}kind: AddressPool
metadata:
  name: public
spec:
  addresses:
    - 192.0.2.0/24
  namespaces: [default]
  default: true
  realServerCIDRs:
    - 198.51.100.0/24
`;

function virtualService(name: string, lines = ''): string {
  return `${apiVersion}kind: VirtualService
metadata:
  name: ${name}
spec:
${lines}  ports:
    - port: 80
`;
}

function realServer(name: string, service: string, lines = '  addresses: [198.51.100.11]\n'): string {
  return `${apiVersion}kind: RealServer
metadata:
  name: ${name}
spec:
  virtualServiceRef:
    name: ${service}
${lines}`;
}

describe('validate', () => {
  it('accepts every example, together', async () => {
    const { code, stdout, stderr } = await runProduct(['validate', 'examples/standalone'], {
      cwd: repository,
    });
    assert.deepEqual([code, stderr], [0, '']);
    const lines = stdout.trimEnd().split('\n');
    assert.match(lines.pop() ?? '', /^\d\d objects in \d\d files: no errors, 4 warnings$/);
    for (const line of lines)
      assert.match(line, /^examples\/standalone\/[\w-]+\.yaml:\d+:\d+: warning: VirtualService /);
  });

  it('reads standard input for -, in any encoding, and names it in messages', async () => {
    const input = Buffer.from(`\ufeff${pool}---\n${virtualService('web', '  onePacket: 1\n')}`, 'utf16le');
    const { code, stdout } = await runProduct(['validate', '-'], { input });
    assert.equal(code, 1);
    assert.match(
      stdout,
      /^<stdin>:18:3: .*spec.onePacket must be true or false.*\n1 object in 1 file: 1 error\n$/,
    );
  });

  it('checks a DirectorConfiguration, alone or among manifests, and applies it to them', async () => {
    const configuration = `${apiVersion}kind: DirectorConfiguration\nreservedCIDRs: [198.51.100.0/24]\n`;
    const all = [configuration, pool, virtualService('web'), realServer('web', 'web')].join('---\n');
    using folder = temporaryFolder({
      'good.yaml': configuration,
      'bad.yaml': `${configuration}netfilte: Off\n`,
      'all.yaml': all,
    });
    const at = (name: string) => path.join(folder.path, name);
    assert.equal((await runCommand(['validate', at('good.yaml')])).stdout, '1 object in 1 file: no errors\n');
    assert.match(
      (await runCommand(['validate', at('bad.yaml')])).stdout,
      /bad.yaml:4:1: .*did you mean "netfilter"/,
    );
    for (const flags of [[], ['--config', at('all.yaml')]])
      assert.match(
        (await runCommand(['validate', at('all.yaml'), ...flags])).stdout,
        /198.51.100.11 .*reserved/,
      );
  });

  it('prints notes unless it is quiet, and counts the problems that it does not list', async () => {
    const servers = Array.from({ length: 30 }, (_, index) => realServer(`r${index}`, 'missing'));
    using folder = temporaryFolder({ 'a.yaml': [pool, ...servers].join('---\n'), 'README.md': 'text' });
    const { code, stdout } = await runCommand(['validate', folder.path]);
    assert.equal(code, 1);
    assert.match(stdout, /README.md:1:1: note: is skipped/);
    assert.match(stdout, /\nNot listed: 10 more errors.\n31 objects in 1 file: 30 errors\n$/);
    assert.doesNotMatch((await runCommand(['validate', '--quiet', folder.path])).stdout, /note/);
  });

  const good: [scenario: string, files: Record<string, string>, summary: string][] = [
    [
      'a pool, a service and its server in one file',
      { 'all.yaml': [pool, virtualService('web'), realServer('web', 'web')].join('---\n') },
      '3 objects in 1 file: no errors',
    ],
    [
      'files and folders of one set',
      {
        'pools/public.yaml': pool,
        'web.yml': virtualService('web'),
        'servers/web.yaml': realServer('web', 'web'),
      },
      '3 objects in 3 files: no errors',
    ],
  ];
  for (const [scenario, files, summary] of good) {
    it(`accepts ${scenario}`, async () => {
      using folder = temporaryFolder(files);
      const expected = { code: 0, stdout: `${summary}\n`, stderr: '' };
      assert.deepEqual(await runCommand(['validate', folder.path]), expected);
      assert.deepEqual(await runProduct(['validate', '--quiet', '.'], { cwd: folder.path }), {
        ...expected,
        stdout: '',
      });
    });
  }

  /** Every line that is printed, with the folder's own path left out. */
  const bad: [scenario: string, files: Record<string, string>, lines: readonly string[]][] = [
    [
      'an unknown scheduler, with the word that was meant',
      { 'a.yaml': virtualService('web', '  scheduler: wlcc\n') + '---\n' + pool },
      [
        `a.yaml:6:3: spec.scheduler must be one of ${schedulerNames.join(', ')}, not "wlcc"; did you mean "wlc"?`,
        '1 object in 1 file: 1 error',
      ],
    ],
    [
      'mistakes in two documents of a file, each at its own line',
      {
        'a.yaml': [
          pool,
          realServer('a', 'web', '  addresses: [198.51.100.11]\n  weight: 2000\n'),
          realServer('b', 'missing'),
        ].join('---\n'),
      },
      [
        'a.yaml:21:3: spec.weight must be a whole number from 0 to 1000, not 2000',
        'a.yaml:29:5: RealServer default/b: There is no VirtualService missing in namespace default; create it, or correct the name.',
        '2 objects in 1 file: 2 errors',
      ],
    ],
    [
      'a tab',
      { 'a.yaml': 'a:\n\t- b\n' },
      [
        'a.yaml:2:1: a tab is used as indentation; YAML allows only spaces there',
        '0 objects in 1 file: 1 error',
      ],
    ],
    [
      'an empty file, and still the good one beside it',
      { 'empty.yaml': '', 'pool.yaml': pool },
      ['empty.yaml:1:1: the file is empty; delete it to remove its objects', '1 object in 2 files: 1 error'],
    ],
  ];
  for (const [scenario, files, lines] of bad) {
    it(`names ${scenario}`, async () => {
      using folder = temporaryFolder(files);
      const { code, stdout, stderr } = await runCommand(['validate', folder.path]);
      assert.deepEqual([code, stderr], [1, '']);
      assert.deepEqual(stdout.replaceAll(`${folder.path}/`, '').trimEnd().split('\n'), lines);
    });
  }

  it('sends people who come from keepalived the right way', async () => {
    const sorry = (addresses: string) =>
      `  addresses: [{ ip: 192.0.2.10 }]\n  healthCheck: { tcp: {} }\n  sorryServer: { addresses: [${addresses}] }\n`;
    const validate = async (text: string): Promise<string> => {
      using folder = temporaryFolder({ 'a.yaml': text });
      return (await runCommand(['validate', folder.path])).stdout;
    };
    const typo = await validate(
      [pool, virtualService('web', '  schedular: rr\n'), realServer('web', 'web')].join('---\n'),
    );
    assert.match(typo, /did you mean "scheduler"/);
    assert.doesNotMatch(typo, /There is no VirtualService/);
    const loopback = await validate([pool, virtualService('web', sorry('127.0.0.1'))].join('---\n'));
    assert.match(loopback, /on the director itself, write an address of its network/);
    const own = await validate(
      [pool, virtualService('web', sorry('198.51.100.11')), realServer('web', 'web')].join('---\n'),
    );
    assert.match(own, /warning: .* set panicThresholdPercent/);
  });

  it('never takes an empty folder for a set of manifests', async () => {
    using folder = temporaryFolder();
    const { code, stdout, stderr } = await runCommand(['validate', folder.path]);
    assert.deepEqual([code, stdout], [1, '']);
    assert.match(
      stderr,
      /^lvs-operator validate: The manifest folder .* holds no .*\[LVS_MANIFEST_FOLDER\]\n$/,
    );
  });

  it('says which path does not exist', async () => {
    using folder = temporaryFolder();
    const file = path.join(folder.path, 'missing.yaml');
    const { code, stdout } = await runCommand(['validate', '--quiet', file]);
    assert.deepEqual([code, stdout], [1, `${file}:1:1: does not exist (or is a link to nowhere)\n`]);
  });
});

describe('validate --to cluster', () => {
  const check = async (text: string) => {
    using folder = temporaryFolder({ 'a.yaml': text });
    const { code, stdout } = await runCommand(['validate', '--to', 'cluster', folder.path]);
    return `${code} ${stdout.replaceAll(`${folder.path}/`, '')}`;
  };
  const service = (
    name: string,
    annotations: string,
    type = 'loadBalancerClass: networking.lvs-operator.io/lvs',
  ) =>
    `apiVersion: v1\nkind: Service\nmetadata: { name: ${name}, annotations: { ${annotations} } }\nspec: { type: LoadBalancer, ports: [{ port: 80 }], ${type} }\n`;
  const ours = 'networking.lvs-operator.io';

  it('accepts each example for a cluster, and pods with their pool', async () => {
    const files = globSync(`${repository}/examples/{cluster,gateway}/*.yaml`);
    const pods = ['pods', 'address-pool'].map((name) => `${repository}/examples/cluster/${name}.yaml`);
    assert.ok(files.length > 10);
    for (const paths of [...files.map((file) => [file]), pods])
      assert.match(
        (await runCommand(['validate', '--to', 'cluster', ...paths])).stdout,
        /^[^\n]*: no errors\n$/,
      );
  });

  it('warns of empty selectors, and shows the right form', async () => {
    const head = `apiVersion: ${ours}/v1alpha1\nmetadata: { name: web }\n`;
    const server = 'kind: RealServer\nspec: { virtualServiceRef: { name: web }, podSelector: {} }\n';
    const pool = 'kind: AddressPool\nspec: { addresses: [192.0.2.0/28], namespaceSelector: {} }\n';
    for (const text of [server, pool])
      assert.match(await check(head + text), /^0 .*Selector is empty.*matchLabels/s);
  });

  it('checks the annotations of our Services, and of no others', async () => {
    const wrong = `${ours}/scheduler: wlcc`;
    assert.match(await check(service('a', wrong)), /^1 a\.yaml:2:1: Service default\/a: .*scheduler.*"wlc"/);
    assert.match(await check(service('a', wrong, 'loadBalancerClass: example.org/other')), /^0 /);
  });

  it('gives a dual-stack Service both IP families, as the API server does', async () => {
    const both = `${ours}/addresses: "203.0.113.1,2001:db8::1"`;
    for (const policy of ['RequireDualStack', 'PreferDualStack'])
      assert.match(await check(service('a', both, `ipFamilyPolicy: ${policy}`)), /^0 /);
    assert.match(await check(service('a', both)), /^1 .*has only IPv4/);
  });

  it('finds a conflict without a pool, and a wrong address with one', async () => {
    const fixed = service('a', `${ours}/addresses: 203.0.113.1`);
    assert.match(await check(fixed), /^0 1 object in 1 file, without an AddressPool/);
    assert.match(
      await check(`${fixed}---\n${virtualService('b', '  addresses: [{ ip: 203.0.113.1 }]\n')}`),
      /^1 /,
    );
    assert.match(await check(`${fixed}---\n${pool}`), /^1 .*203\.0\.113\.1 lies in no AddressPool/);
  });

  it('rejects a RealServer without a VirtualService', async () => {
    const server = `${apiVersion}kind: RealServer\nmetadata: { name: a }\nspec: { addresses: [198.51.100.1] }\n`;
    assert.match(await check(server), /^1 .*virtualServiceRef/);
  });
});

describe('one mistake gives one message with the right form', () => {
  for (const [spec, expected] of [
    ['{ ports: [80] }', /not 80; write \{ port: … \}$/],
    ['{ ports: { port: 80 } }', /not a mapping; write \[ … \]/],
    ['{ prots: [{ port: 80 }] }', /did you mean "ports"\?$/],
    ['{ ports: [{ port: 80 }], healthCheck: tcp }', /not "tcp"; write \{ tcp: … \}$/],
    ['{ ports: [{ port: 80 }], healthCheck: { httpGet: {} } }', /of Kubernetes, write healthCheck\.http$/],
  ] as const)
    it(spec, async () => {
      const server = `${apiVersion}kind: RealServer\nmetadata: { name: a }\nspec: { virtualServiceRef: { name: a }, addresses: [198.51.100.1] }\n`;
      const text = `${pool}---\n${server}---\n${apiVersion}kind: VirtualService\nmetadata: { name: a }\nspec: ${spec}\n`;
      using folder = temporaryFolder({ 'a.yaml': text });
      const { stdout } = await runCommand(['validate', '--quiet', folder.path]);
      assert.match(stdout.trim(), expected);
      assert.equal(stdout.trim().split('\n').length, 1, stdout);
    });
});

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { directorType, drainAnnotation, nodeType, podType, realServerType } from '#cluster';
import type { KubeClient, KubeObject } from '#kube';
import { Environment } from '../../apiserver/environment.ts';
import { until } from '../../support/until.ts';
import { runCommand } from './run-command.ts';
import { runProduct } from './run-product.ts';

describe('lvs-operator drain', () => {
  const environment = new Environment('in-process');
  let client: KubeClient;

  before(async () => {
    await environment.open();
    client = environment.connect();
    const { namespace } = environment;
    await client.create(realServerType, {
      apiVersion: 'networking.lvs-operator.io/v1alpha1',
      kind: 'RealServer',
      metadata: { name: 'web', namespace },
      spec: { virtualServiceRef: { name: 'web' }, addresses: ['198.51.100.11'], weight: 50 },
    });
    for (const name of ['edge-1', 'edge-2'])
      await client.create(directorType, {
        apiVersion: 'networking.lvs-operator.io/v1alpha1',
        kind: 'Director',
        metadata: { name },
        spec: {},
      });
    await setPeerReady('True');
    await client.create(nodeType, { apiVersion: 'v1', kind: 'Node', metadata: { name: 'worker-1' } });
  });
  after(() => environment.close());

  const setPeerReady = (status) => {
    const ready = {
      type: 'Ready',
      status,
      reason: 'Any',
      message: '',
      lastTransitionTime: '2026-01-01T00:00:00Z',
    };
    const options = { fieldManager: 'test', subresource: 'status' } as const;
    return client.mergePatch(directorType, { name: 'edge-2' }, { status: { conditions: [ready] } }, options);
  };
  const run = (...args: readonly string[]) =>
    runCommand([...args, '--kubeconfig', environment.kubeconfigFile]);
  const realServer = () => client.get(realServerType, { namespace: environment.namespace, name: 'web' });
  const node = () => client.get(nodeType, { name: 'worker-1' });
  const annotations = ({ metadata }: KubeObject) => metadata['annotations'] ?? {};

  it('drains one address of a RealServer, or else its pod, and takes it back', async () => {
    const { namespace } = environment;
    const spec = { containers: [{ name: 'a', image: 'a' }] };
    await client.create(podType, { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a', namespace }, spec });
    const pod = { namespace, name: 'a' };
    await client.mergePatch(podType, pod, { status: { podIP: '10.8.0.1' } }, { subresource: 'status' });
    const state = async () => [
      (await realServer())['spec'].drainedAddresses,
      annotations(await client.get(podType, pod)),
    ];
    for (const [verb, expected] of [
      ['drain', [['198.51.100.11'], { [drainAnnotation]: '' }]],
      ['undrain', [undefined, {}]],
    ] as const) {
      for (const ip of ['198.51.100.11', '10.8.0.1'])
        assert.equal((await run(verb, 'server', ip, '-n', namespace)).code, 0);
      assert.deepEqual(await state(), expected);
    }
    assert.match(
      (await run('drain', 'server', '10.8.0.2', '-n', namespace)).stderr,
      /No RealServer or pod .* 10\.8\.0\.2/,
    );
    assert.equal((await run('drain', 'server', 'web')).code, 2);
  });

  it('drains a RealServer and nothing else of it, and takes it back', async () => {
    const { namespace } = environment;
    const named = ['realserver', 'web', '--namespace', namespace];
    const before = (await realServer())['spec'];
    assert.deepEqual(await run('drain', ...named), {
      code: 0,
      stdout: `RealServer ${namespace}/web drains: it gets no new connections.\n`,
      stderr: '',
    });
    assert.deepEqual((await realServer())['spec'], { ...(before as object), state: 'Drained' });
    assert.equal((await run('undrain', ...named)).code, 0);
    assert.deepEqual((await realServer())['spec'], before);
  });

  it('drains a node with a reason, and takes it back', async () => {
    assert.equal((await run('drain', 'node', 'worker-1', '--reason', 'new disks')).code, 0);
    assert.deepEqual(annotations(await node()), { 'networking.lvs-operator.io/drain': 'new disks' });
    assert.equal((await run('undrain', 'node', 'worker-1')).code, 0);
    assert.deepEqual(annotations(await node()), {});
  });

  const director = () => client.get(directorType, { name: 'edge-1' });
  /** What the director itself would say, about the spec that it has seen. */
  const say = async (status: 'True' | 'False', reason: string, message: string, generation?: number) => {
    const { metadata } = await director();
    const condition = {
      type: 'Drained',
      status,
      reason,
      message,
      lastTransitionTime: '2026-01-01T00:00:00Z',
      observedGeneration: generation ?? metadata['generation'],
    };
    await client.mergePatch(
      directorType,
      { name: 'edge-1' },
      { status: { conditions: [condition] } },
      { fieldManager: 'test', subresource: 'status' },
    );
  };
  const isDraining = async () =>
    ((await director())['spec'] as { maintenance?: { drain?: boolean } }).maintenance?.drain ?? false;
  const ownHost =
    'It also refuses the connections of its own host to VIPs.\n"lvs-operator drain --help" has a way around that.';
  const untilDraining = () => until('it drains', isDraining);

  it('drains a director with a reason, without one, and takes it back', async () => {
    assert.deepEqual(await run('drain', 'director', 'edge-1', '--reason', 'new disks'), {
      code: 0,
      stdout: `Director edge-1 drains: it takes no new connections.\n${ownHost}\n`,
      stderr: '',
    });
    assert.deepEqual((await director())['spec'], { maintenance: { drain: true, reason: 'new disks' } });
    assert.equal((await run('drain', 'lvsdir', 'edge-1')).code, 0);
    assert.deepEqual((await director())['spec'], { maintenance: { drain: true } });
    const { code, stdout } = await run('undrain', 'director', 'edge-1');
    assert.deepEqual([code, stdout], [0, 'Director edge-1 takes new connections again.\n']);
    assert.deepEqual((await director())['spec'], {});
  });

  it('warns when the other director is drained or not ready', async () => {
    const warning = /^No other director is known to take over/;
    await run('drain', 'director', 'edge-2');
    assert.match((await run('drain', 'director', 'edge-1')).stderr, warning);
    await run('undrain', 'director', 'edge-2');
    await setPeerReady('False');
    assert.match((await run('drain', 'director', 'edge-1')).stderr, warning);
    await setPeerReady('True');
    assert.equal((await run('undrain', 'director', 'edge-1')).stderr, '');
  });

  it('warns of a service that only the other director cannot serve', async () => {
    const refuse = (name: string, ...services: string[]) => {
      const refused = services.map((one) => ({
        object: `VirtualService shop/${one}`,
        reason: 'SchedulerUnavailable',
        message: '',
      }));
      return client.mergePatch(directorType, { name }, { status: { refused } }, { subresource: 'status' });
    };
    await refuse('edge-1', 'mail');
    await refuse('edge-2', 'mail', 'web');
    assert.match(
      (await run('drain', 'director', 'edge-1')).stderr,
      /^Warning: Director edge-2 cannot serve VirtualService shop\/web .*\n$/,
    );
    await refuse('edge-2');
    await run('undrain', 'director', 'edge-1');
  });

  it('waits until no connection is left, and ignores a status from before the drain', async () => {
    await say('True', 'NoConnections', 'No connection is left.');
    let told = '';
    const argv = ['drain', 'director', 'edge-1', '--wait', '--kubeconfig', environment.kubeconfigFile];
    const running = runCommand(argv, {}, (text) => (told += text));
    await until('it waits for the drain to begin', () => told.includes('to begin'));
    await say('False', 'ConnectionsLeft', '2 connections are left (1 open, 1 closing).');
    await until('it counts the connections', () => told.includes('2 connections'));
    await say('True', 'NoConnections', 'No connection is left.');
    const { code, stdout, stderr } = await running;
    assert.deepEqual([code, stderr], [0, '']);
    assert.deepEqual(stdout.trimEnd().split('\n'), [
      'Director edge-1 drains: it takes no new connections.',
      ...ownHost.split('\n'),
      'Waiting for Director edge-1 to begin.',
      '2 connections are left (1 open, 1 closing).',
      'No connection is left.',
    ]);
    assert.equal((await run('undrain', 'director', 'edge-1')).code, 0);
  });

  it('stops waiting when another user ends the drain', async () => {
    const running = run('drain', 'director', 'edge-1', '--wait');
    await untilDraining();
    assert.equal((await run('undrain', 'director', 'edge-1')).code, 0);
    const { code, stderr } = await running;
    assert.deepEqual([code, stderr], [1, 'Another user ended the drain of Director edge-1.\n']);
  });

  it('finds the kubeconfig as kubectl does', async () => {
    const env = { KUBECONFIG: environment.kubeconfigFile };
    const { code } = await runProduct(['undrain', 'node', 'worker-1'], { env });
    assert.equal(code, 0);
  });

  const mistakes: readonly (readonly [
    scenario: string,
    args: readonly string[],
    code: number,
    stderr: RegExp,
  ])[] = [
    ['what is not there', ['drain', 'realserver', 'missing'], 1, /missing.*\[LVS_KUBE_NOT_FOUND\]/s],
    [
      'what cannot be drained',
      ['drain', 'service', 'a'],
      2,
      /"service" is not one of server, realserver, pod, node, director/,
    ],
    ['nothing', ['drain', 'node'], 2, /name of the Node is missing/],
    ['two at once', ['undrain', 'node', 'a', 'b'], 2, /name only one object/],
    ['this host with the flags of a cluster', ['drain', 'director'], 2, /name a director of the cluster/],
    ['two namespaces', ['drain', 'pod', 'a/web', '-n', 'b'], 2, /namespace a, and -n has b/],
    [
      'a reason that would be lost',
      ['drain', 'realserver', 'web', '--reason', 'x'],
      2,
      /--reason works only with a pod, a node or a director/,
    ],
    [
      'a director that does not run',
      ['drain', 'director', '--state-dir', '/nonexistent'],
      1,
      /no director responds/,
    ],
    ['another host', ['drain', 'director', 'edge-1', '--state-dir', '/nonexistent'], 2, /without a name/],
    ['to wait for a node', ['drain', 'node', 'worker-1', '--wait'], 2, /--wait does not work with a node/],
    ['to wait for the end of nothing', ['undrain', 'director', 'edge-1', '--wait'], 2, /--wait/],
    ['a director that is not there', ['drain', 'director', 'missing'], 1, /missing.*\[LVS_KUBE_NOT_FOUND\]/s],
  ];
  for (const [scenario, args, code, stderr] of mistakes) {
    it(`refuses ${scenario}`, async () => {
      const result = await run(...args);
      assert.equal(result.code, code);
      assert.match(result.stderr, stderr);
    });
  }

  it('says where it looked for a cluster', async () => {
    const { code, stderr } = await runCommand(['drain', 'node', 'worker-1'], { HOME: '/nonexistent' });
    assert.equal(code, 1);
    assert.match(stderr, /\[LVS_KUBE_CONFIG\]/);
    assert.doesNotMatch(stderr, /on that host/);
  });

  it('says what to do with a real server of a manifest', async () => {
    const { stderr } = await runCommand(['drain', 'realserver', 'web'], { HOME: '/nonexistent' });
    assert.match(stderr, /Without a cluster, set "state: Drained" in the manifest of RealServer web\./);
    assert.doesNotMatch(stderr, /--manifests/);
  });

  it('says how to drain a director without a cluster', async () => {
    const { code, stderr } = await runCommand(['drain', 'director', 'edge-1'], { HOME: '/nonexistent' });
    assert.equal(code, 1);
    assert.match(stderr, /run "lvs-operator drain director" on that host, without a name\./);
  });
});

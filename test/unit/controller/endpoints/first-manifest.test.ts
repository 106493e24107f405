import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import type { RealServerSliceResource } from '#api';
import { realServerSliceType, realServerType, podType, virtualServiceType, serviceType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { ClusterRig, type Raw } from '../cluster-rig.ts';

const container = (more: Raw) => ({ name: 'main', image: 'example.org/main', ...more });
const http = (containerPort: number) => ({ name: 'http', containerPort });
const pods: readonly (readonly [app: string, spec: Raw])[] = [
  [
    'web',
    {
      containers: [container({ ports: [http(8080), { name: 'dns', containerPort: 5353, protocol: 'UDP' }] })],
    },
  ],
  ['web', { initContainers: [container({ name: 'proxy', restartPolicy: 'Always', ports: [http(9090)] })] }],
  ['able', { hostNetwork: true }],
  [
    'able',
    {
      initContainers: [container({ name: 'vip', securityContext: { capabilities: { add: ['NET_ADMIN'] } } })],
    },
  ],
];

onEveryServer('a RealServer for pods', (environment) => {
  let rig: ClusterRig;

  before(async () => {
    rig = new ClusterRig(environment);
    await rig.pool('public', { addresses: ['192.0.2.10-192.0.2.40'], default: true });
    await rig.director('a');
    for (const [index, [app, spec]] of pods.entries())
      await rig.pod(`${app}-${index + 1}`, `10.8.0.${index + 1}`, { app }, {}, spec);
    await rig.put(serviceType, 'holder', { externalIPs: ['192.0.2.40'], ports: [{ port: 80 }] });
    await rig.start();
  });
  after(() => rig.close());

  /** Returns the last digit and the ports of each endpoint, and the messages of all complaints. */
  async function outcomeOf(name: string): Promise<readonly [string, string]> {
    const { items } = await rig.client.listPage(realServerSliceType, { namespace: rig.namespace }, {});
    const servers = (items as RealServerSliceResource[])
      .filter(({ spec }) => spec.realServerName === name)
      .flatMap(({ spec }) =>
        spec.endpoints.map(({ address }) =>
          [address.at(-1), ...spec.ports.map((one) => `${one.name ?? ''}:${one.port}`)].join(' '),
        ),
      );
    const { conditions } = await rig.status(name, realServerType);
    const complaints = conditions.filter(({ type, status }) => status !== 'True' || type === 'Misconfigured');
    return [servers.toSorted().join(', '), complaints.map(({ message }) => message).join(' ')];
  }

  const twoPorts = {
    ports: [
      { name: 'web', port: 80 },
      { name: 'dns', port: 53, protocol: 'UDP' },
    ],
  };
  const named = (name: string) => ({ containerPorts: [{ name }] });
  const target = (targetPort) => ({ ports: [{ port: 80, targetPort }] });
  const by = (method: string) => ({ forwarding: { method } });
  const rows: readonly (readonly [string, service: Raw, server: Raw, endpoints: string, RegExp])[] = [
    ['finds a named port in each pod, also in a sidecar', {}, named('http'), '1 :8080, 2 :9090', /^$/],
    [
      'serves the ports that a pod has, and names the others',
      twoPorts,
      { containerPorts: [{ name: 'http', virtualPort: 'web' }, { name: 'dns' }] },
      '1 web:8080 dns:5353, 2 web:9090',
      /^Pod web-2 has no container port dns\/UDP/,
    ],
    [
      'leaves out a pod without the port',
      twoPorts,
      named('dns'),
      '1 dns:5353',
      /^10.8.0.2 has no container port/,
    ],
    [
      'takes no port of another protocol',
      {},
      named('dns'),
      '',
      /dns\/TCP \(its named ports: http\/TCP, dns\/UDP\)/,
    ],
    [
      'does not guess the virtual port',
      twoPorts,
      named('http'),
      '1 http:8080, 2 http:9090',
      /has no port named http/,
    ],
    [
      'warns of an empty selector',
      {},
      { podSelector: {} },
      '1, 2, 3, 4',
      /^podSelector is empty.*matchLabels/,
    ],
    [
      'warns of empty labels',
      {},
      { podSelector: { matchLabels: {} } },
      '1, 2, 3, 4',
      /^podSelector is empty/,
    ],
    ['takes a targetPort', target(81), {}, '1 :81, 2 :81', /^$/],
    ['finds a named targetPort in each pod', target('http'), {}, '1 :8080, 2 :9090', /^$/],
    ['prefers its own ports to a targetPort', target('dns'), { ports: [{ port: 82 }] }, '1 :82, 2 :82', /^$/],
    ['prefers its container ports to a targetPort', target(81), named('http'), '1 :8080, 2 :9090', /^$/],
    [
      'uses no other port if the targetPort is missing',
      target('none'),
      {},
      '',
      /has no container port none\/TCP/,
    ],
    [
      'keeps the number of a port without targetPort',
      { ports: [twoPorts.ports[0], { ...twoPorts.ports[1], targetPort: 'dns' }] },
      {},
      '1 web:80 dns:5353, 2 web:80',
      /Correct targetPort/,
    ],
    ['warns of DR to ordinary pods', by('DR'), {}, '1, 2', /^With DR.*method: NAT/],
    ['warns of its own TUN', {}, by('TUN'), '1, 2', /^With TUN/],
    [
      'warns of nodes without a Service',
      { forwarding: { method: 'DR', deliverTo: 'Node' } },
      {},
      '1, 2',
      /no Service has this one/,
    ],
    [
      'accepts nodes whose Service has the VIP',
      { addresses: [{ ip: '192.0.2.40' }], forwarding: { method: 'DR', deliverTo: 'Node' } },
      {},
      '1, 2',
      /^$/,
    ],
    ['accepts its own NAT', by('DR'), by('NAT'), '1, 2', /^$/],
    [
      'accepts DR to pods that can have the VIP',
      by('DR'),
      { podSelector: { matchLabels: { app: 'able' } } },
      '3, 4',
      /^$/,
    ],
  ];
  for (const [index, [title, service, server, endpoints, complaint]] of rows.entries())
    it(title, async () => {
      const name = `case-${index}`;
      await rig.virtualService(name, service);
      await rig.waitFor(name, 'Accepted', 'True Accepted');
      await rig.realServer(name, name, { podSelector: { matchLabels: { app: 'web' } }, ...server });
      await time.until(`the complaints match ${complaint}`, async () =>
        complaint.test((await outcomeOf(name))[1]),
      );
      assert.equal((await outcomeOf(name))[0], endpoints);
    });

  it('makes the service Degraded if the pods cannot have the VIP, and names the example', async () => {
    await rig.virtualService('direct', by('DR'));
    await rig.realServer('direct', 'direct', { podSelector: { matchLabels: { app: 'web' } } });
    await time.until('Ready has the remedy', async () => {
      await rig.director('a');
      const ready = (await rig.status('direct')).conditions.find(({ type }) => type === 'Ready');
      assert.notEqual(ready?.reason, 'Ready');
      return ready?.reason === 'Degraded' && /Fix: .*examples\/forwarding\/dr.yaml/.test(ready.message);
    });
  });

  for (const [type, key, warning] of [
    [podType, 'drain', /On Pod pod, .*drains whatever its value is/],
    [realServerType, 'drain', /has no effect.*spec.state: Drained/],
    [virtualServiceType, 'scheduler', /has no effect.*spec.scheduler/],
  ] as const)
    it(`warns of ${key}=false on a ${type.kind}, until it is removed`, async () => {
      const name = type.kind.toLowerCase();
      await rig.pod(name, `10.8.1.${name.length}`, { app: name });
      await rig.virtualService(name);
      await rig.realServer(name, name, { podSelector: { matchLabels: { app: name } } });
      await rig.waitFor(name, 'RealServersAvailable', 'True Serving');
      for (const value of ['false', null]) {
        await rig.client.mergePatch(
          type,
          { namespace: rig.namespace, name },
          { metadata: { annotations: { [`networking.lvs-operator.io/${key}`]: value } } },
        );
        await time.until(
          `the warning follows ${value}`,
          async () => warning.test(JSON.stringify(await rig.status(name))) === (value !== null),
        );
      }
    });

  it('advises the host network, not NAT, for caches', async () => {
    const [network, sourceRanges] = ['0.0.0.0/0', ['172.20.0.0/16']];
    const intercept = { sourceRanges, networks: [network], ports: [{ port: 80 }] };
    await rig.pool('caches', { namespaces: [rig.namespace], intercept });
    const addresses = [{ network, pool: environment.clusterName('caches') }];
    await rig.virtualService('cache', { addresses, sourceRanges, ...by('DR') });
    await rig.realServer('cache', 'cache', { podSelector: { matchLabels: { app: 'web' } } });
    await time.until('the warning has the remedy', async () =>
      /^A cache must redirect.*hostNetwork: true/.test((await outcomeOf('cache'))[1]),
    );
  });
});

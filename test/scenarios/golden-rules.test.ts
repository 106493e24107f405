/**
 * All rules of the first of two directors, as its kernel has them. The lab cannot write them, so it prints a patch:
 *
 *   npm run build
 *   LVS_IPTABLES=nft npm run -s lab -- --own-time node test/scenarios/golden-rules.test.ts | patch -p0
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseAllDocuments } from 'yaml';
import { apiGroup } from '#api';
import { endpointSliceType, realServerType, serviceType, virtualServiceType } from '#cluster';
import { World } from '../histories/history.ts';
import { Site } from '../histories/site.ts';
import { ownObject } from '../support/objects.ts';
import { until } from '../support/until.ts';

const rips = ['198.51.100.11', '198.51.100.12'];
const inCluster = { isCluster: true, hasKubeProxy: true };

const fromFiles = (spec: object) => (site: Site) => {
  const objects = [
    ownObject('VirtualService', 'web', {
      addresses: [{ ip: site.vipOf('web') }],
      ports: [{ port: 80 }],
      ...spec,
    }),
    ownObject('RealServer', 'web', { virtualServiceRef: { name: 'web' }, addresses: rips }),
  ];
  for (const number of [1, 2])
    site.director(number).write('web.yaml', objects.map((one) => JSON.stringify(one)).join('\n---\n'));
};

async function applyReadme(site: Site) {
  const { objects } = site.cluster.api;
  const [service, server] = parseAllDocuments(readFileSync('examples/quick-start/web.yaml', 'utf8')).map(
    (one) => one.toJS().spec,
  );
  for (const [index, rip] of rips.entries()) await objects.createPod(`web-${index}`, rip, { app: 'web' });
  // The site has no default pool, and its servers speak no HTTP.
  const spec = { ...service, addresses: [{ ip: site.vipOf('web') }], healthCheck: { tcp: {} } };
  await objects.create(virtualServiceType, 'web', { spec });
  await objects.create(realServerType, 'web', { spec: server });
}

async function applyLocal(site: Site) {
  const { objects } = site.cluster.api;
  const endpoints = [];
  for (const number of [1, 2]) {
    const [name, ip, nodeName] = [`web-${number}`, `10.244.${number}.2`, `director${number}`];
    await objects.createPod(name, ip, { app: 'web' }, {}, nodeName);
    endpoints.push({
      addresses: [ip],
      conditions: { ready: true },
      nodeName,
      targetRef: { kind: 'Pod', namespace: 'default', name },
    });
  }
  const [metadata, ports] = [{ name: 'web', namespace: 'default' }, [{ port: 80, protocol: 'TCP' }]];
  await objects.create(endpointSliceType, 'web', {
    metadata: { ...metadata, labels: { 'kubernetes.io/service-name': 'web' } },
    addressType: 'IPv4',
    ports,
    endpoints,
  });
  await objects.create(serviceType, 'web', {
    metadata: { ...metadata, annotations: { [`${apiGroup}/addresses`]: site.vipOf('web') } },
    spec: {
      type: 'LoadBalancer',
      loadBalancerClass: `${apiGroup}/lvs`,
      ipFamilies: ['IPv4'],
      externalTrafficPolicy: 'Local',
      selector: { app: 'web' },
      ports,
    },
  });
}

const setUps = {
  readme: [inCluster, applyReadme],
  'direct-routing': [{ forwarding: 'DR' }, fromFiles({ forwarding: { method: 'DR' } })],
  'source-ranges': [
    { forwarding: 'NAT', hasFirewall: true },
    fromFiles({ sourceRanges: ['192.0.2.192/27'] }),
  ],
  'local-service': [inCluster, applyLocal],
  routed: [{ announce: 'routed' }, fromFiles({ forwarding: { sourceNAT: true } })],
} as const;

const printRules = `echo '# iptables'; for table in raw mangle nat filter; do iptables-save -t $table | grep -e '^\\*' -e LVS- | sed 's/ - .0:0.$//'; done
  echo '# nftables'; nft list tables | grep lvs-operator | sort | while read -r table; do nft list $table; done
  echo '# policy routing'; ip rule; ip -4 route show table all | grep 'table [0-9]' | sort`;

/** The jumps of failover are inserted when a peer is first heard, so their place in a built-in chain can vary. */
function isSame(...texts: [string, string]): boolean {
  const sortJumps = (text: string) =>
    text.replaceAll(/^(?:-A [A-Z]+ .*\n)+/gm, (jumps) => jumps.split(/^/m).toSorted().join(''));
  return new Set(texts.map(sortJumps)).size === 1;
}

for (const [name, [setUp, apply]] of Object.entries(setUps))
  test(`the rules of the set-up ${name}`, async (context) => {
    const site = new Site(
      new World({
        directors: 2,
        uplinks: 1,
        announce: 'L2',
        forwarding: 'sourceNAT',
        isEmpty: true,
        ...setUp,
      }),
    );
    context.after(() => site.remove());
    await site.start();
    await apply(site);
    const { host } = site.director(1);
    await until(
      'the service is programmed',
      async () => (await host.check(['ipvsadm', '-Sn'])).includes('-a '),
      { timeoutMs: 60_000 },
    );
    const file = `test/scenarios/golden-rules/${name}.txt`;
    const golden = existsSync(file) ? readFileSync(file, 'utf8') : '';
    let rules = 'none';
    for (let tries = 0; tries < 4 && !isSame(rules, golden); tries++) {
      await sleep(10_000);
      rules = (await host.check(['sh', '-c', printRules])).replaceAll(/ +$/gm, '');
    }
    if (!isSame(rules, golden))
      console.log(
        spawnSync('diff', ['-uN', '-L', file, '-L', file, file, '-'], { input: rules, encoding: 'utf8' })
          .stdout,
      );
    assert.ok(isSame(rules, golden), `The rules differ from ${file}.`);
  });

/** The Debian package under a real systemd, on one director of a pair, with traffic through IPVS and HAProxy. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { dropInFile, listDropInLines } from '#runtime';
import { assertShown, findExchanges } from '../../docs/transcript.ts';
import { blocksOf } from '../../docs/pages.ts';
import { formatConfiguration, formatManifest, manifestFolder } from '../../lab/manifests.ts';
import { layOutNetwork, type LabNetwork } from '../../lab/network.ts';
import { SystemdHost } from '../../lab/systemd-host.ts';
import { holdConnections, sendRequests, startRequests, startServers } from '../../lab/traffic.ts';
import { until } from '../../support/until.ts';

const units = 'lvs-operator-director lvs-operator-switch';
const state = '/var/lib/lvs-operator';
const group = 'networking.lvs-operator.io';

describe('the Debian package', () => {
  let network: LabNetwork;
  let debian: SystemdHost;

  before(async () => {
    network = await layOutNetwork({ realServers: 2, directors: 2 });
    await startServers(network.realServers, { http: [80] });
    debian = await SystemdHost.boot(network.director);
  });
  after(async () => {
    await debian?.kill();
    await network.remove();
  });

  /** The first VIP leads to the real servers, the second to the L7 switch. */
  const vips = (): string[] => [network.vip4(0), network.vip4(1)];

  function configure(): void {
    const { directors, director, realServers, vip4 } = network;
    const rips = realServers.map(({ rip4 }) => rip4);
    const files = manifestFolder([
      {
        name: 'web',
        service: {
          addresses: [{ ip: vip4(0) }],
          ports: [{ port: 80 }],
          forwarding: { sourceNAT: true },
          healthCheck: { tcp: {} },
        },
        realServers: [{ addresses: rips }],
      },
      {
        name: 'shop',
        service: { addresses: [{ ip: vip4(1) }], ports: [{ port: 80 }], scheduler: 'mh' },
        realServers: [{ addresses: [director.inside.ip4], ports: [{ port: 81 }] }],
      },
    ]);
    files['route.yaml'] = `
apiVersion: ${group}/v1alpha1
kind: RealServer
metadata: { name: pages }
spec: { addresses: [${rips.join()}], ports: [{ port: 80 }] }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: shop }
spec:
  parentRefs: [{ group: ${group}, kind: VirtualService, name: shop }]
  rules: [{ backendRefs: [{ group: ${group}, kind: RealServer, name: pages }] }]
`;
    for (const [name, text] of Object.entries(files))
      debian.write(`/etc/lvs-operator/manifests/${name}`, text);
    const failover = { directors: directors.map(({ uplink }) => uplink.ip4) };
    debian.write('/etc/lvs-operator/director.yaml', formatConfiguration({ failover }));
  }

  const withJournal = { intervalMs: 1000, seen: () => debian.check('journalctl --no-pager --lines=60') };

  async function waitUntilServed(): Promise<void> {
    for (const host of vips())
      await until(
        `${host} does not answer`,
        async () => {
          const { answered } = await sendRequests(network.client, { host, port: 80, count: 1 });
          return answered === 1;
        },
        withJournal,
      );
  }

  /** Counts failed requests and broken connections on each VIP while a command runs, and for a while after it. */
  async function lossesOf(command: string): Promise<number[]> {
    const traffic = [];
    for (const host of vips()) {
      const target = { host, port: 80, longestMs: 600_000 };
      traffic.push({
        held: await holdConnections(network.client, { ...target, connections: 3, everyMs: 500, http: true }),
        fresh: await startRequests(network.client, { ...target, perSecond: 4, timeoutMs: 10_000 }),
      });
    }
    await debian.check(command);
    await sleep(5000);
    const losses = [];
    for (const { held, fresh } of traffic) {
      const [connections, requests] = await Promise.all([held.stop(), fresh.stop()]);
      assert.ok(connections.opened === 3 && requests.sent > 10, JSON.stringify([connections, requests]));
      losses.push(connections.broken + requests.failed);
    }
    return losses;
  }

  const mainPids = async (): Promise<string[]> =>
    (await debian.check(`systemctl show --value --property=MainPID ${units}`)).split(/\s+/);
  const read = (file: string): string => readFileSync(debian.pathOf(file), 'utf8');
  const daemonPids = (): string[] =>
    ['keepalived.pid', 'switch/haproxy.pid'].map((file) => read(`${state}/${file}`).trim());

  it('installs without starting anything, and its units are clean', async () => {
    assert.match(await debian.check('dpkg --install /packages/first/*.deb'), /systemctl enable --now/);
    assert.equal((await debian.run(`systemctl is-active ${units}`)).stdout, 'inactive\ninactive\n');
    assert.equal(
      await debian.check(`systemd-analyze verify ${units.replaceAll(/\S+/g, '$&.service')} 2>&1`),
      '',
    );
    assert.equal(readFileSync('/sys/module/ip_vs/parameters/conn_tab_bits', 'utf8'), '20\n');
    for (const exchange of findExchanges('docs/guides/sizing.md', 'The IPVS hash table'))
      assertShown(exchange, await debian.check(exchange.command));
    assert.match(
      await debian.check('lvs-operator doctor'),
      /^ok +configuration +\/etc\/lvs-operator\/director/,
    );
  });

  it('fails to start with a wrong configuration, and says why', async () => {
    debian.write('/etc/lvs-operator/director.yaml', formatConfiguration({ netfilter: 'Neither' }));
    assert.equal((await debian.run('systemctl start lvs-operator-director')).code, 1);
    await debian.check('systemctl stop lvs-operator-director');
    assert.match(
      await debian.check('journalctl -u lvs-operator-director'),
      /director\.yaml:1:\d+: netfilter/,
    );
  });

  it('serves from inside the sandbox, with few privileges', async () => {
    configure();
    await debian.check(`systemctl enable --now ${units}`);
    await waitUntilServed();
    const privileges = (await mainPids()).map((pid) =>
      read(`/proc/${pid}/status`).match(/(?<=^(?:Uid|CapEff):\t)\w+/gm),
    );
    const user = await debian.check('id -u lvs-switch');
    assert.deepEqual(privileges, [
      ['0', '0000000000003040'],
      [user, '0000000000000400'],
    ]);
    assert.match(await debian.check('lvs-operator status'), /^DIRECTOR [^]*^Switch, /m);
    assert.match(await debian.check('lvs-operator doctor'), /\n0 errors, 0 warnings, 0 skipped$/);
    const journal = await debian.check('journalctl -u lvs-operator-director -u lvs-operator-switch');
    assert.doesNotMatch(journal, /not permitted|denied|read-only|EPERM|EACCES|EROFS|notification message/i);
  });

  it('reloads without a new process', async () => {
    const pids = await mainPids();
    await debian.check(`systemctl reload ${units}`);
    await sleep(2000);
    assert.deepEqual(await mainPids(), pids);
  });

  it('upgrades without losing a connection, and keeps keepalived, HAProxy and the configuration', async () => {
    const [pids, daemons] = [await mainPids(), daemonPids()];
    const kept = (): string[] => [
      read('/etc/lvs-operator/director.yaml'),
      read(`${state}/switch/hand-over.key`),
    ];
    const before = kept();
    assert.deepEqual(await lossesOf('dpkg --install /packages/second/*.deb'), [0, 0]);
    for (const pid of await mainPids()) assert.ok(pid !== '0' && !pids.includes(pid));
    assert.deepEqual([daemonPids(), kept()], [daemons, before]);
    await debian.check('lvs-operator status');
  });

  it('loses connections if the units end their daemons (negative control)', async () => {
    const dropIn = '/run/systemd/system/lvs-operator-.service.d';
    await debian.check(
      `mkdir ${dropIn}; printf '[Service]\\nKillMode=control-group\\n' >${dropIn}/kill.conf`,
    );
    const daemons = daemonPids();
    const [, ofSwitch = 0] = await lossesOf('dpkg --install /packages/second/*.deb');
    assert.ok(ofSwitch > 0);
    await debian.check(`rm -r ${dropIn}; systemctl daemon-reload`);
    await waitUntilServed();
    for (const pid of daemonPids()) assert.ok(!daemons.includes(pid));
  });

  /** Scripts leave what they have seen in /var/tmp, which the sandbox closes. */
  async function restartWithScripts(user: string, dropIn: string): Promise<void> {
    const script = (name: string, text: string) => ({ name, user, command: ['/bin/sh', '-ec', text] });
    const configuration = formatConfiguration({
      failover: { directors: network.directors.map(({ uplink }) => uplink.ip4) },
      scripts: [
        script('check', 'id -un >/var/tmp/user; test ! -e /var/tmp/down'),
        script('hang', 'logger "hook $LVS_EVENT $LVS_RIP"; echo $$ >/var/tmp/hook; exec sleep 1000'),
      ],
      hooks: [{ script: 'hang', events: ['ServerDown'], vip: network.vip4(2), timeoutSeconds: 5 }],
    });
    const service = {
      addresses: [{ ip: network.vip4(2) }],
      ports: [{ port: 80 }],
      healthCheck: { script: { name: 'check' } },
    };
    const realServers = [{ addresses: [network.realServers[0].rip4] }];
    await debian.check(
      `systemctl stop lvs-operator-director; rm -rf /var/tmp/*; mkdir -p $(dirname ${dropInFile})`,
    );
    debian.write('/etc/lvs-operator/director.yaml', configuration);
    debian.write(
      '/etc/lvs-operator/manifests/scripts.yaml',
      formatManifest({ name: 'scripts', service, realServers }),
    );
    debian.write(dropInFile, dropIn);
    await debian.check('systemctl daemon-reload; systemctl start lvs-operator-director');
  }

  const hasLine = (file: string): boolean => existsSync(debian.pathOf(file)) && read(file).endsWith('\n');

  it('refuses scripts without a drop-in (negative control)', async () => {
    await restartWithScripts('nobody', '');
    await until(
      'no script is refused',
      async () => (await debian.run('lvs-operator status')).stdout.includes('CAP_SETUID'),
      withJournal,
    );
    assert.ok(!hasLine('/var/tmp/user'));
  });

  it("runs checks and hooks as another user with the guide's drop-in, and kills one that hangs", async () => {
    const blocks = globSync('docs/**/*.md').flatMap(blocksOf);
    const dropIn = blocks.find(({ label }) => label === dropInFile)?.text ?? '';
    assert.equal(dropIn, `# ${dropInFile}\n${listDropInLines([{ user: 'nobody' }]).join('\n')}\n`);
    await restartWithScripts('nobody', dropIn);
    await until(
      'the check does not run',
      () => hasLine('/var/tmp/user') && read('/var/tmp/user') === 'nobody\n',
      withJournal,
    );
    await until(
      'the checked server gets no client',
      async () => {
        const { answered } = await sendRequests(network.client, {
          host: network.vip4(2),
          port: 80,
          count: 1,
        });
        return answered === 1;
      },
      withJournal,
    );
    debian.write('/var/tmp/down', '');
    await until('the hook does not run', () => hasLine('/var/tmp/hook'), withJournal);
    const hook = debian.pathOf(`/proc/${read('/var/tmp/hook').trim()}`);
    await until('the hook is not killed', () => !existsSync(hook), withJournal);
    assert.match(await debian.check('journalctl'), /hook ServerDown 198\.51\.100\.\d+$/m);
    await waitUntilServed();
  });

  it('runs scripts as root with the drop-in for root', async () => {
    await restartWithScripts('root', listDropInLines([{ user: 'root' }]).join('\n'));
    await until(
      'the check does not run',
      () => hasLine('/var/tmp/user') && read('/var/tmp/user') === 'root\n',
      withJournal,
    );
    const [director = ''] = await mainPids();
    // CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_KILL, CAP_SETUID and their neighbours.
    assert.match(read(`/proc/${director}/status`), /^CapEff:\t\w+ff$/m);
    // The mounts of a hook must reach the host.
    assert.match(read(`/proc/${director}/status`), /^NoNewPrivs:\t0$/m);
    await debian.check(`test /proc/${director}/ns/mnt -ef /proc/1/ns/mnt`);
    await debian.check(`rm -r $(dirname ${dropInFile}) /etc/lvs-operator/manifests/scripts.yaml`);
    configure();
    await debian.check('systemctl daemon-reload; systemctl restart lvs-operator-director');
  });

  it('ends all processes at a removal, and serves again from the kept state', async () => {
    const pids = [...(await mainPids()), ...daemonPids()];
    await debian.check('dpkg --remove lvs-operator');
    await until(
      'a process is left',
      () => !pids.some((pid) => existsSync(debian.pathOf(`/proc/${pid}`))),
      withJournal,
    );
    const ledger = read(`${state}/ledger.json`);
    assert.ok(ledger.includes(network.vip4(0)));
    assert.match(await debian.check('cat /proc/net/ip_vs'), /^TCP +C0000296:0050 wlc/m);
    await debian.check('dpkg --install /packages/second/*.deb');
    assert.equal(read(`${state}/ledger.json`), ledger);
    await debian.check(`systemctl is-enabled ${units}; systemctl start ${units}`);
    await waitUntilServed();
  });

  it('deletes the state only at a purge, and never the manifests', async () => {
    await debian.check('dpkg --purge lvs-operator');
    const paths = [state, '/usr/lib/lvs-operator', '/etc/lvs-operator/manifests/web.yaml'];
    assert.deepEqual(
      paths.map((file) => existsSync(debian.pathOf(file))),
      [false, false, true],
    );
    assert.equal(await debian.check('find /etc/systemd -name "lvs-operator*"'), '');
  });
});

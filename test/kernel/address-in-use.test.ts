import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { parseIpAddress } from '#base';
import type { HostNetwork, VipBinding } from '#host-network';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import type { LabHost } from '../lab/host.ts';
import { LabDirector } from '../lab/director-process.ts';
import { LabSockets } from '../lab/sockets.ts';
import { addressPoolObject, virtualServiceObject } from '../support/objects.ts';
import { until } from '../support/until.ts';
import { Eyes, hasStatus, readStatus, sleep } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';
import { openLinkOn } from './link-hosts.ts';

/** A director asks before it takes an address, and hears when another host claims one that it holds. */

let network: LabNetwork;
let link: HostNetwork;

const bindingOf = (vip: string): VipBinding => ({ vip: parseIpAddress(vip), device: 'eth0', announce: true });

async function hardwareAddressOf(host: LabHost, device = 'eth0'): Promise<string> {
  const shown = await host.check(['ip', '-o', 'link', 'show', 'dev', device]);
  return /link\/ether (\S+)/.exec(shown)?.[1] ?? '';
}

const reasons = (director: LabDirector): readonly string[] =>
  hasStatus(director)
    ? readStatus(director).problems.map(({ reason, message }) => `${reason}: ${message}`)
    : [];

before(async () => {
  network = await layOutNetwork({ realServers: 1 });
  link = openLinkOn(network.director);
});
after(async () => {
  link.close();
  await network.remove();
});

suite('the kernel asks for the director who has an address', () => {
  test('a live host answers with its hardware address, for IPv4 and IPv6; a free address has no answer', async () => {
    const taken = [network.client.ip4, network.client.ip6].map(bindingOf);
    const free = [network.vip4(7), network.vip6(7)].map(bindingOf);
    link.probeForVips([...taken, ...free]);
    await until('the client has answered', () => link.listProbeReplies(taken).size === 2);
    const answers = link.listProbeReplies([...taken, ...free]);
    const client = await hardwareAddressOf(network.client);
    assert.deepEqual([...answers.values()], [client, client]);
    assert.deepEqual([...answers.keys()], taken);
  });

  test('an old answer of a host that is gone does not count', async () => {
    const vip = network.vip4(8);
    await network.client.ip([`address add ${vip}/24 dev eth0`]);
    link.probeForVips([bindingOf(vip)]);
    await until('the client has answered', () => link.listProbeReplies([bindingOf(vip)]).size === 1);
    await network.client.ip([`address del ${vip}/24 dev eth0`]);
    link.probeForVips([bindingOf(vip)]);
    assert.equal(link.listProbeReplies([bindingOf(vip)]).size, 0);
  });

  test('next hops of routes are known, those of several paths too', async () => {
    await network.director.ip([
      'route add 203.0.113.128/25 nexthop via 192.0.2.200 nexthop via 192.0.2.201',
      'route add 203.0.113.64/26 via 192.0.2.202',
      'route add 2001:db8:f::/48 via 2001:db8:c::c8',
    ]);
    const hops: readonly string[] = link.routes.listRoutes().nextHops;
    for (const hop of ['192.0.2.200', '192.0.2.201', '192.0.2.202', '2001:db8:c::c8'])
      assert.ok(hops.includes(hop), `${hop} in ${hops.join(' ')}`);
  });
});

suite('a host that claims an address which the director holds', () => {
  test('is heard by its gratuitous ARP and by its neighbour advertisement', async () => {
    const vips = [network.vip4(9), network.vip6(9)];
    const isOurs = (ip: string): boolean => vips.includes(ip);
    link.bindVips(vips.map(bindingOf));
    assert.equal(link.receiveAddressAnnouncements(isOurs).size, 0);
    const rival = openLinkOn(network.client);
    try {
      rival.bindVips(vips.map(bindingOf));
      const heard = new Map<string, string>();
      await until('both claims are heard', () => {
        for (const [ip, hardwareAddress] of link.receiveAddressAnnouncements(isOurs))
          heard.set(ip, hardwareAddress);
        return heard.size === 2;
      });
      const client = await hardwareAddressOf(network.client);
      assert.deepEqual(Object.fromEntries(heard), { [vips[0] ?? '']: client, [vips[1] ?? '']: client });
    } finally {
      rival.releaseVips(vips.map(bindingOf));
      rival.close();
    }
  });
});

suite('a host that takes an address of the director and tells nobody', () => {
  test('is named by the director, which goes on serving, until it has given the address up', async () => {
    const [first, vip] = [network.vip4(10), network.vip4(11)];
    const director = new LabDirector(network.director, {
      'pool.yaml': labPool,
      'web.yaml': file(
        virtualService('first', first),
        virtualService('web', vip),
        realServer('web', '198.51.100.11'),
      ),
    });
    const [stranger] = network.realServers;
    assert.ok(stranger);
    try {
      await director.start();
      await until('it serves', async () =>
        (await network.director.check(['ip', '-o', 'address', 'show', 'dev', 'eth0'])).includes(`${vip}/32`),
      );
      await sleep(60_000);
      const named = () => reasons(director).filter((text) => text.startsWith('AddressInUse'));
      assert.deepEqual(named(), [], 'the control');
      await stranger.ip([`address add ${vip}/32 dev eth1`]);
      await until('the director names it', () => named().length > 0);
      const hardwareAddress = await hardwareAddressOf(stranger, 'eth1');
      assert.match(
        named().join('\n'),
        new RegExp(`^AddressInUse: ${vip} is claimed by .* ${hardwareAddress} as well.*$`),
      );
      await stranger.ip([`address del ${vip}/32 dev eth1`]);
      await until('it does not any more', () => named().length === 0, { timeoutMs: 120_000 });
    } finally {
      await director.stop();
    }
  });
});

suite('a pool that holds addresses of live hosts, the router among them', () => {
  const pool = (addresses: readonly string[]): string =>
    JSON.stringify(
      addressPoolObject('lab', {
        addresses,
        namespaces: ['default'],
        default: true,
        realServerCIDRs: ['198.51.100.0/24'],
      }),
    );
  test('an address that another host has is left to it, and bound when that host gives it up', async () => {
    const vip = network.vip4(20);
    await network.client.ip([`address add ${vip}/24 dev eth0`]);
    const files = {
      'pool.json': pool([vip]),
      'web.yaml': file(virtualService('web', vip), realServer('web', '198.51.100.11')),
    };
    const director = new LabDirector(network.director, files, ['--on-stop', 'withdraw']);
    const sockets = new LabSockets();
    try {
      await sockets.serve(network.client, 'TCP', 7777);
      await director.start();
      await until('the director says who has it', () =>
        reasons(director).some((text) => /^AddressInUse: .* hardware address [0-9a-f:]{17}/.test(text)),
      );
      // A neighbour that asks anew still reaches the owner.
      const [server] = network.realServers;
      assert.ok(server);
      await network.director.check(['ip', 'neigh', 'flush', 'all']);
      assert.equal((await sockets.ask(network.director, vip, 7777)).server, network.client.name);
      await network.client.ip([`address del ${vip}/24 dev eth0`]);
      await until('the director has bound it', async () =>
        (await network.director.check(['ip', '-o', 'address', 'show', 'dev', 'eth0'])).includes(`${vip}/32`),
      );
    } finally {
      await director.stop();
      sockets.close();
    }
  });

  test('a pool hands out neither the router nor an address that another host answers for', async () => {
    const [router, taken, free] = [21, 22, 23].map((n) => network.vip4(n));
    assert.ok(router !== undefined && taken !== undefined && free !== undefined);
    await network.client.ip([`address add ${taken}/24 dev eth0`]);
    await network.director.ip([`route add 203.0.113.0/28 via ${router}`]);
    const director = new LabDirector(network.director, {
      'pool.json': pool([`${router}-${free}`]),
      'web.json': JSON.stringify(virtualServiceFromPool),
      'servers.yaml': file(realServer('web', '198.51.100.11')),
    });
    const eyes = new Eyes(network.director);
    try {
      await director.start();
      await until('the free address is served', () => eyes.table().has(`TCP ${free}:80`));
      const bound = await network.director.check(['ip', '-o', 'address', 'show', 'dev', 'eth0']);
      assert.ok(!bound.includes(`${router}/32`) && !bound.includes(`${taken}/32`), bound);
    } finally {
      await director.stop();
      eyes.close();
    }
  });
});

suite('an address that is on the host already, put there by the network configuration or by VRRP', () => {
  const server = () => {
    const [first] = network.realServers;
    assert.ok(first);
    return first;
  };
  const files = (vip: string, announce?: object): Record<string, string> => ({
    'pool.json': JSON.stringify(
      addressPoolObject('lab', {
        addresses: [vip],
        namespaces: ['default'],
        realServerCIDRs: ['198.51.100.0/24'],
        announce,
      }),
    ),
    'web.yaml': file(virtualService('web', vip), realServer('web', server().rip4)),
  });
  const addresses = (): Promise<string> =>
    network.director.check(['ip', '-o', 'address', 'show', 'dev', 'eth0']);

  test('is used as it is, its other ports stay open, and it is left there', async () => {
    const vip = network.vip4(30);
    await network.director.ip([`address add ${vip}/32 dev eth0`]);
    const sockets = new LabSockets();
    await sockets.serve(server(), 'TCP', 80);
    await sockets.serve(network.director, 'TCP', 2222);
    const director = new LabDirector(network.director, files(vip, { none: {} }), ['--on-stop', 'withdraw']);
    try {
      await director.start();
      assert.equal((await sockets.ask(network.client, vip, 80)).server, server().name);
      assert.equal((await sockets.ask(network.client, vip, 2222)).server, network.director.name);
      await director.stop();
      assert.match(await addresses(), new RegExp(`${vip}/32`));
    } finally {
      await director.stop();
      sockets.close();
      await network.director.ip([`address del ${vip}/32 dev eth0`]);
    }
  });

  test('is used the same way without that setting, and the message names it', async () => {
    const vip = network.vip4(31);
    await network.director.ip([`address add ${vip}/32 dev eth0`]);
    const sockets = new LabSockets();
    await sockets.serve(server(), 'TCP', 80);
    await sockets.serve(network.director, 'TCP', 2222);
    const director = new LabDirector(network.director, files(vip), ['--on-stop', 'withdraw']);
    try {
      await director.start();
      assert.equal((await sockets.ask(network.client, vip, 80)).server, server().name);
      assert.equal((await sockets.ask(network.client, vip, 2222)).server, network.director.name);
      await until('the message names the setting', () =>
        reasons(director).some((text) => /^AddressOfHost: .*announce: { none: {} }/.test(text)),
      );
      // VRRP moves the address to another host, and that host fails.
      await network.client.ip([`address add ${vip}/24 dev eth0`]);
      await network.director.ip([`address del ${vip}/32 dev eth0`]);
      await until('the director leaves it to that host', () =>
        reasons(director).some((text) => text.startsWith('AddressInUse')),
      );
      assert.ok(!(await addresses()).includes(`${vip}/32`));
      await network.client.ip([`address del ${vip}/24 dev eth0`]);
      await until('the director adds the address when no host has it', async () =>
        (await addresses()).includes(`${vip}/32`),
      );
      assert.equal((await sockets.ask(network.client, vip, 80)).server, server().name);
    } finally {
      await director.stop();
      sockets.close();
    }
  });

  test('is refused where it is the address of the host itself', async () => {
    const vip = network.director.uplink.ip4;
    const director = new LabDirector(network.director, files(vip));
    try {
      await director.start();
      await until('the message names the setting', () =>
        reasons(director).some((text) => /^AddressOfDirector: .*announce: { none: {} }/.test(text)),
      );
    } finally {
      await director.stop();
    }
  });
});

const virtualServiceFromPool = virtualServiceObject('web');

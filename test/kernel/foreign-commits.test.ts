/**
 * What the commits of other programs cost on a node with many rules. In namespaces this tests iptables-nft, which tells
 * what has changed. A lab has only iptables-legacy, where all is read, but also in the background.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { after, before, describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { splitIntoChunks } from '#base';
import { isSamePacketRules } from '#host-network';
import { Netfilter } from '../../src/kernel/host-network/netfilter/netfilter.ts';
import { NftablesClient } from '../../src/kernel/host-network/netfilter/nftables-client.ts';
import { openRuleChangeProbe } from '../../src/kernel/host-network/netfilter/rule-change-probe.ts';
import { runCommand, startCommand } from '../../src/kernel/host-network/netfilter/run-command.ts';
import { loadLibc } from '#netlink';
import { range, rulesOnNode } from '../unit/kernel/host-network/many-rules.ts';
import { until } from '../support/until.ts';

assert.deepEqual(
  execFileSync('ip', ['route'], { encoding: 'utf8' }),
  '',
  'This test needs a network namespace of its own.',
);
const backend = spawnSync('iptables-nft', ['-t', 'nat', '-N', 'PROBE']).status === 0 ? 'nft' : 'legacy';

function commit(table: string, ...lines: readonly string[]): string {
  const input = [`*${table}`, ...lines, 'COMMIT\n'].join('\n');
  return execFileSync(`iptables-${backend}-restore`, ['--noflush'], { input, encoding: 'utf8' });
}

const dnat = '-p tcp -j DNAT --to-destination 198.51.100.1:8080';
const proxyService = (index: number): readonly string[] => [
  `-N KUBE-SVC-${index}`,
  `-N KUBE-SEP-${index}`,
  `-A KUBE-SERVICES -d 198.19.${index >> 8}.${index & 255} -j KUBE-SVC-${index}`,
  `-A KUBE-SVC-${index} -j KUBE-SEP-${index}`,
  `-A KUBE-SEP-${index} ${dnat}`,
];

for (const count of [200, 1000]) {
  describe(`iptables-${backend} with ${count} services of ours and of kube-proxy`, () => {
    const cost = { blocking: 0, read: 0, written: 0 };
    /** What other programs do around our next commit. */
    const interruptions: Record<'before' | 'after', (() => unknown)[]> = { before: [], after: [] };
    let running = 0;
    let nftables: NftablesClient;
    let netfilter: Netfilter;
    let rules = rulesOnNode(range(count).slice(1));
    const linesOf = (text = ''): number => text.split('\n').length - 1;
    const isInForce = (): boolean => isSamePacketRules(netfilter.observe() ?? rulesOnNode([]), rules);

    /** Runs drift checks until they start no more commands. */
    async function settle(): Promise<void> {
      for (let quietTurns = 0; quietTurns < 100; quietTurns++) {
        netfilter.observe();
        if (running > 0) quietTurns = 0;
        await until('the commands have ended', () => running === 0);
        await setImmediate();
      }
    }

    async function expectCost(event: () => unknown, most: { read: number; written: number }): Promise<void> {
      Object.assign(cost, { blocking: 0, read: 0, written: 0 });
      await event();
      await settle();
      assert.equal(cost.blocking, 0);
      assert.ok(
        cost.written <= most.written && (backend === 'legacy' || cost.read <= most.read),
        JSON.stringify(cost),
      );
    }

    before(async () => {
      commit(
        'filter',
        '-N KUBE-FORWARD',
        '-A FORWARD -j KUBE-FORWARD',
        '-A KUBE-FORWARD -m conntrack --ctstate INVALID -j DROP',
        '-P INPUT DROP',
      );
      commit('nat', '-N KUBE-SERVICES', '-A PREROUTING -j KUBE-SERVICES');
      const libc = loadLibc();
      nftables = new NftablesClient({ libc });
      netfilter = new Netfilter({
        backend,
        nftables,
        queuesResets: false,
        probe: openRuleChangeProbe({ libc, nftables }),
        run: (...command) => {
          cost.blocking++;
          return runCommand(...command);
        },
        start: async (command, args, input) => {
          const isWrite = args.includes('-w');
          running++;
          if (isWrite) interruptions.before.shift()?.();
          const result = await startCommand(command, args, input);
          if (isWrite) interruptions.after.shift()?.();
          cost.written += isWrite ? linesOf(input) : 0;
          cost.read += linesOf(result.stdout);
          running--;
          return result;
        },
      });
      // In a user namespace, a commit must fit the default buffer of a socket.
      for (const part of splitIntoChunks(range(count), 50)) {
        commit('nat', ...part.flatMap(proxyService));
        netfilter.apply(rulesOnNode(range(part.at(-1) + 1).slice(1)));
      }
      await settle();
    });
    after(() => {
      nftables.close();
      const input = ['filter\n:INPUT ACCEPT', 'nat', 'raw'].map((table) => `*${table}\nCOMMIT\n`).join('');
      execFileSync(`iptables-${backend}-restore`, { input });
    });

    it('a new VIP is not read back', async () => {
      await expectCost(() => netfilter.write((rules = rulesOnNode(range(count)))), { read: 0, written: 110 });
      assert.equal(cost.read, 0);
      assert.ok(isInForce());
    });

    it("a new process finds its rules without reading those of kube-proxy's endpoints", () => {
      const libc = loadLibc();
      const own = new NftablesClient({ libc });
      let endpoints = 0;
      const run: typeof runCommand = (...command) => {
        const result = runCommand(...command);
        endpoints += result.stdout.split('-j DNAT').length - 1;
        return result;
      };
      const next = new Netfilter({
        backend,
        nftables: own,
        probe: openRuleChangeProbe({ libc, nftables: own }),
        run,
      });
      assert.ok(isSamePacketRules(next.observe(true), rules));
      assert.deepEqual(next.denyingChains, rules.acceptIn);
      assert.equal(endpoints, backend === 'nft' && count > 200 ? 1 : count);
      own.close();
    });

    it('a new Service or endpoint of kube-proxy is not read', async () => {
      await expectCost(() => commit('nat', ...proxyService(count), `-R KUBE-SEP-7 1 ${dnat}`), {
        read: 0,
        written: 0,
      });
      await expectCost(() => netfilter.reread(), { read: 10, written: 0 });
      assert.deepEqual(netfilter.denyingChains, rules.acceptIn);
    });

    it('a firewall that comes and goes is noticed', async () => {
      await expectCost(
        () => commit('filter', '-N WALL', '-A WALL -d 192.0.2.9 -j DROP', '-A OUTPUT -j WALL'),
        { read: 4, written: 0 },
      );
      assert.ok(netfilter.denyingChains.includes('IPv4 OUTPUT'));
      await expectCost(() => commit('filter', '-F OUTPUT', '-F WALL', '-X WALL'), { read: 1, written: 0 });
      assert.deepEqual(netfilter.denyingChains, rules.acceptIn);
    });

    it('LVS-OPEN follows an appended ban', async () => {
      await expectCost(() => commit('filter', '-A INPUT -s 192.0.2.9 -j DROP'), { read: 12, written: 4 });
      assert.match(commit('filter', '-S INPUT'), /-j DROP\n-A INPUT -j LVS-OPEN\n$/);
      assert.ok(isInForce());
    });

    const branch = (): string => /LVS-GUARD-\d+/.exec(commit('filter', '-S LVS-GUARD'))[0];
    for (const [what, edit] of [
      ['a flushed chain', () => commit('filter', `-F ${branch()}`)],
      ['an edit that keeps the size', () => commit('filter', '-R LVS-REPLY 1 -j DROP')],
      ['a surplus chain', () => commit('filter', '-N LVS-GUARD-99')],
      ['a deleted jump', () => commit('filter', '-D INPUT -j LVS-GUARD')],
      ['a renamed chain', () => commit('filter', '-E LVS-REPLY RENAMED')],
    ] as const) {
      it(`${what} is repaired alone`, async () => {
        await expectCost(edit, { read: 10, written: 0 });
        await expectCost(() => netfilter.reread(), { read: 20, written: 0 });
        assert.equal(netfilter.observe(), undefined);
        await expectCost(() => netfilter.write(rules), { read: 12, written: 12 });
        assert.ok(isInForce());
      });
    }

    it('an edit just after a repair is not taken for the spelling of iptables', async () => {
      commit('filter', '-F LVS-REPLY');
      await settle();
      interruptions.after.push(() => commit('filter', '-R LVS-REPLY 1 -j DROP'));
      await netfilter.write(rules);
      await settle();
      assert.equal(netfilter.observe(), undefined);
      await netfilter.write(rules);
      await settle();
      assert.ok(isInForce());
    });

    it('a translation before our jump moves it', async () => {
      // kube-proxy's list is read too, to find one of its translations again.
      const traced = { read: count + 20, written: 4 };
      await expectCost(() => commit('nat', '-N DOCKER', '-I PREROUTING 1 -j DOCKER'), traced);
      assert.ok(isInForce());
      await expectCost(() => commit('nat', `-A DOCKER ${dnat}`), traced);
      assert.equal(netfilter.observe(), undefined);
      await expectCost(() => netfilter.write(rules), traced);
      assert.match(commit('nat', '-S PREROUTING'), /ACCEPT\n.* -j LVS-KEEP\n/);
    });

    it('a write during a read is not undone by it', async () => {
      commit('filter', '-A LVS-GUARD -j RETURN');
      netfilter.observe();
      await netfilter.write((rules = rulesOnNode([...range(count), 60_000])));
      await settle();
      assert.ok(isInForce());
      assert.ok(isSamePacketRules(netfilter.observe(true), rules));
    });

    // In a user namespace, the repair of a larger table would not fit the buffer of a socket.
    const moments = count > 200 ? [] : (['before', 'after'] as const);
    const saveRaw = (): string =>
      execFileSync(`iptables-${backend}-save`, ['-t', 'raw'], { encoding: 'utf8' });
    const load = (input: string) => execFileSync(`iptables-${backend}-restore`, { input });
    let added = count;
    for (const moment of moments)
      for (const [what, interrupt] of Object.entries<(saved: string) => unknown>({
        'a flush': () => commit('raw', '-F'),
        'a reload without our chains': () => load('*raw\nCOMMIT\n'),
        'a reload of saved rules': load,
        'a ban': () => commit('filter', `-A INPUT -s 192.0.2.${added} -j DROP`),
      }))
        it(`${what} just ${moment} our commit needs no full check and blocks nothing`, async () => {
          const saved = saveRaw();
          interruptions[moment].push(() => interrupt(saved));
          rules = rulesOnNode(range(++added));
          for (let round = 0; round < 2; round++)
            await expectCost(() => netfilter.write(rules), { read: Infinity, written: 1000 });
          assert.deepEqual(interruptions[moment], []);
          const probe = openRuleChangeProbe({ libc: loadLibc() });
          const fresh = new Netfilter({ backend, probe, run: runCommand }).observe();
          probe.close();
          assert.ok(fresh !== undefined && isSamePacketRules(fresh, rules) && isInForce());
        });

    it('the end of the last translation is noticed', async () => {
      await expectCost(() => commit('nat', '-F DOCKER', '-F KUBE-SERVICES', '-F KUBE-SVC-0'), {
        read: 10,
        written: 0,
      });
      assert.ok(!netfilter.denyingChains.includes('IPv4 PREROUTING'));
    });
  });
}

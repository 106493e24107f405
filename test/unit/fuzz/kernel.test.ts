import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { readRuleTables } from '../../../src/kernel/host-network/rules/read-rules.ts';
import { findDenyingChains } from '../../../src/kernel/host-network/firewall/host-firewall.ts';
import { parseForeignTables } from '../../../src/kernel/host-network/firewall/foreign-tables.ts';
import { formatRestore, parseSavedRules } from '../../../src/kernel/host-network/rules/saved-rules.ts';
import { asOpenConnection, parseConnectionEntry } from '../../../src/kernel/ipvs/proc/table-entry.ts';
import { readProcConnections, readTotalConnections } from '../../../src/kernel/ipvs/proc/proc-connections.ts';
import { ipvsTableFingerprint } from '../../../src/kernel/ipvs/proc/proc-table.ts';
import { NetworkMounts } from '../../../src/objects/manifests/network-mounts.ts';
import type { Libc } from '#netlink';
import { temporaryFolder } from '../objects/manifests/temporary-folder.ts';
import { scriptedLibc } from '../kernel/netlink/scripted-libc.ts';
import { fuzz } from './fuzz.ts';
import { mutateBytes, mutateText } from './mutations.ts';
import { netlinkReaders } from './netlink-readers.ts';
import { samples, textsOf } from './samples.ts';

type Replies = readonly (readonly Buffer[])[];

/** A kernel that answers the nth request with the nth reply, whatever it is asked. */
function replay(replies: Replies): Libc {
  const queues = new Map<number, Buffer[]>();
  let sockets = 0;
  let requests = 0;
  return scriptedLibc({
    socket: () => ++sockets,
    send: (fd, _bytes, length) => {
      queues.set(fd, [...(replies[requests++] ?? [])]);
      return length;
    },
    recv: (fd, bytes) => {
      const datagram = queues.get(fd)?.shift();
      datagram?.copy(bytes);
      return datagram?.length ?? -1;
    },
  }).libc;
}

describe('fuzzing netlink', () => {
  for (const [name, read] of Object.entries(netlinkReaders))
    it(name, () => {
      using proc = temporaryFolder({ modules: 'nf_tables 1 0 - Live\n' });
      const recorded: Replies = (samples.netlink[name] ?? []).map((reply) =>
        reply.map((datagram) => Buffer.from(datagram, 'base64')),
      );
      // A replay that no longer fits the requests would only test the path of a missing reply.
      const result = read(replay(recorded), proc.path);
      assert.notDeepEqual([result].flat(2), []);
      const datagrams = recorded.flat();
      const bytes = Buffer.concat(datagrams).length;
      fuzz({
        samples: [recorded],
        mutate: (replies, random) => {
          let at = random(bytes);
          const chosen = replies.flat().find(({ length }) => (at -= length) < 0);
          return replies.map((reply) =>
            reply.map((one) => (one === chosen ? mutateBytes(one, random) : one)),
          );
        },
        parse: (replies) => read(replay(replies), proc.path),
      });
    });
});

describe('fuzzing /proc', () => {
  const bytesOf = (text: string): Buffer => Buffer.from(text, 'latin1');
  const parsers: Readonly<Record<string, (text: string) => unknown>> = {
    ip_vs: (text) => [readProcConnections(bytesOf(text)), ipvsTableFingerprint(bytesOf(text))],
    ip_vs_conn: (text) =>
      text
        .split('\n')
        .flatMap((line) => parseConnectionEntry(line) ?? [])
        .map((one) => asOpenConnection(one)),
    ip_vs_stats: readTotalConnections,
  };
  for (const [name, parse] of Object.entries(parsers))
    it(name, () => fuzz({ samples: textsOf(new RegExp(`/${name}$`)), mutate: mutateText, parse }));

  it('ip_vs_stats with a number beyond a double', () =>
    assert.equal(readTotalConnections(`\n\n${'9'.repeat(400)} 0\n`), 0));

  it('mountinfo', () =>
    fuzz({
      samples: ['36 35 0:44 / /srv/a\\040b rw,relatime shared:1 - nfs4 192.0.2.9:/export rw,vers=4.2\n'],
      mutate: mutateText,
      parse: (text) => new NetworkMounts(text).find('/srv/a b/c'),
    }));
});

describe('fuzzing iptables-save', () => {
  it('reads our rules, and can always remove them', () => {
    const [ipv4 = '', ipv6 = ''] = textsOf(/-save$/);
    const parse = (texts: readonly string[]) => {
      const [IPv4 = new Map(), IPv6 = new Map()] = texts.map((text) => parseSavedRules(text));
      return {
        rules: readRuleTables({ IPv4, IPv6 }),
        removals: [IPv4, IPv6].map((tables) => formatRestore(new Map(), tables)),
        denying: texts.map((text) =>
          findDenyingChains(parseForeignTables(text, (chain) => chain.startsWith('LVS-'))),
        ),
      };
    };
    assert.ok(
      parse([ipv4, ipv6]).rules !== undefined,
      'record the samples again, since the rules have changed',
    );
    fuzz<readonly string[]>({
      samples: [[ipv4, ipv6]],
      mutate: (texts, random) => {
        const index = random(2);
        return texts.with(index, mutateText(texts[index] ?? '', random));
      },
      parse,
    });
  });
});

import assert from 'node:assert/strict';
import { it } from 'node:test';
import {
  decodeBaseChain,
  isFirewall,
  listTables,
  NftablesClient,
} from '../../../../src/kernel/host-network/netfilter/nftables-client.ts';
import { MessageReader, type Libc } from '#netlink';

/** NFT_MSG_NEWCHAIN as the kernel writes it, with the attributes that matter. @param policy undefined: it hangs on no hook */
function chain(family: number, table: string, policy?: number, name = 'INPUT'): MessageReader {
  const attribute = (type: number, value: Buffer): Buffer => {
    const bytes = Buffer.alloc(Math.ceil((4 + value.length) / 4) * 4);
    bytes.writeUInt16LE(4 + value.length, 0);
    bytes.writeUInt16LE(type, 2);
    value.copy(bytes, 4);
    return bytes;
  };
  const body = Buffer.concat([
    Buffer.from([family, 0, 0, 0]),
    attribute(1, Buffer.from(`${table}\0`)),
    attribute(3, Buffer.from(`${name}\0`)),
    ...(policy === undefined
      ? []
      : [
          attribute(4, attribute(1, Buffer.from([0, 0, 0, 1]))),
          attribute(5, Buffer.from([0, 0, 0, policy])),
        ]),
  ]);
  const header = Buffer.alloc(16);
  header.writeUInt32LE(16 + body.length, 0);
  header.writeUInt16LE((10 << 8) | 3, 4);
  const reader = new MessageReader(new Uint8Array(Buffer.concat([header, body])));
  assert.ok(reader.next());
  return reader;
}

function decodeFirewall(message: MessageReader): string | undefined {
  const found = decodeBaseChain(message);
  return found && listTables([found].filter(isFirewall))[0];
}

it('a kernel without nf_tables is not asked at every drift check', () => {
  let sockets = 0;
  const socket = (): number => (sockets++, -1);
  const client = new NftablesClient({ libc: { socket, errno: () => 93 } as unknown as Libc });
  for (let check = 0; check < 100; check++)
    assert.deepEqual([client.listFirewalls(), client.listKubeProxyTables()], [[], []]);
  assert.equal(sockets, 1);
});

it('a firewall is a table with a policy that drops, or that of firewalld, and none that iptables shows', () => {
  const [inet, ipv4, ipv6, bridge] = [1, 2, 10, 7];
  const [drop, accept] = [0, 1];
  assert.equal(decodeFirewall(chain(inet, 'filter', drop)), 'inet filter');
  assert.equal(decodeFirewall(chain(ipv6, 'mine', drop)), 'ip6 mine');
  assert.equal(decodeFirewall(chain(inet, 'firewalld', accept)), 'inet firewalld');
  assert.equal(decodeFirewall(chain(ipv4, 'filter', drop, 'input')), 'ip filter');
  for (const other of [
    chain(inet, 'filter', accept),
    chain(inet, 'filter'),
    chain(ipv4, 'filter', drop),
    chain(bridge, 'filter', drop),
  ])
    assert.equal(decodeFirewall(other), undefined);
});

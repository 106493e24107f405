import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { importText } from './import-text.ts';

const instance = (id: number, lines: string, addresses: string): string =>
  `vrrp_instance vi${id} {\n virtual_router_id ${id}\n ${lines}\n virtual_ipaddress {\n ${addresses}\n }\n}\n`;
const server = (vip: string, method = 'DR'): string =>
  `virtual_server ${vip} 80 {\n lb_kind ${method}\n protocol TCP\n real_server 198.51.100.1 80 {}\n}\n`;

async function importWhole(text: string) {
  const flags = ['--strict', '--directors', '192.0.2.1,192.0.2.2'];
  const { code, stderr, documents, specs } = await importText('keepalived', text, { flags });
  assert.equal(code, 0, stderr);
  return { failover: documents[0]?.['failover'] as Record<string, unknown>, pools: specs('AddressPool') };
}

describe('import keepalived brings over', () => {
  it('the address of a proxy, without any virtual server', async () => {
    const { failover, pools } = await importWhole(instance(51, '', '192.0.2.10/24'));
    assert.deepEqual(pools, [{ floatingAddresses: ['192.0.2.10'] }]);
    assert.deepEqual([failover['adoptAddresses'], failover['gatewayAddresses']], [['192.0.2.10'], undefined]);
  });

  it('the interface of each VIP', async () => {
    const text =
      instance(51, 'interface eth1', '203.0.113.10/32 dev eth0\n 203.0.113.11') + server('203.0.113.10');
    assert.deepEqual((await importWhole(text)).failover['interfaces'], [
      { name: 'eth0', addresses: ['203.0.113.10'] },
      { name: 'eth1', addresses: ['203.0.113.11'] },
    ]);
  });

  const preferences: [string, unknown[]][] = [
    ['priority 150', [150, undefined, 0]],
    ['priority 90\n nopreempt', [90, false, undefined]],
    ['preempt_delay 2.5', [100, undefined, 3]],
    ['state MASTER\n priority 101\n nopreempt\n preempt_delay 30', [101, undefined, 0]],
    ['priority 255', [254, undefined, 0]],
  ];
  for (const [lines, expected] of preferences)
    it(lines.replaceAll('\n', ','), async () => {
      const { failover } = await importWhole(instance(51, lines, '192.0.2.10'));
      assert.deepEqual(
        [failover['priority'], failover['preempt'], failover['preemptDelaySeconds']],
        expected,
      );
    });

  it('opposite priorities, with the same instances in any order', async () => {
    const [a, b] = [instance(51, 'priority 150', '192.0.2.10'), instance(79, 'priority 100', '192.0.2.11')];
    for (const text of [a + b, b + a]) {
      const { failover } = await importWhole(text + server('192.0.2.10') + server('192.0.2.11'));
      assert.deepEqual(
        [failover['priority'], failover['instances']],
        [150, [{ virtualRouterId: 80, priority: 100, addresses: ['192.0.2.11'] }]],
      );
    }
  });

  it('a sync group, and NAT with its gateway, as one instance', async () => {
    const both = instance(51, '', '192.0.2.10') + instance(52, '', '198.51.100.254/24');
    const grouped = await importWhole(`vrrp_sync_group g { group { vi51 vi52 } }\n${both}`);
    const { failover } = await importWhole(both + server('192.0.2.10', 'NAT'));
    assert.deepEqual(
      [grouped.failover['instances'], failover['instances'], failover['gatewayAddresses']],
      [undefined, undefined, ['198.51.100.254']],
    );
  });
});

it('for a cluster, import names the field that replaces priorities', async () => {
  const text = instance(51, '', '192.0.2.10') + instance(52, '', '192.0.2.11');
  const { stderr, specs } = await importText('keepalived', text, { flags: ['--to', 'cluster'] });
  assert.match(stderr, /^input:1: changed: .*preferredNodes.*\n(?:.*\n)*input:8: changed: .* move together/m);
  assert.deepEqual(specs('AddressPool'), [
    { floatingAddresses: ['192.0.2.10', '192.0.2.11'], announce: { l2: {} } },
  ]);
});

it('import reports that a NAT gateway takes its instance to another master', async () => {
  const text =
    instance(51, 'priority 150', '192.0.2.10') +
    instance(52, 'priority 100', '192.0.2.11\n 198.51.100.254/24') +
    server('192.0.2.10', 'NAT');
  const { stderr } = await importText('keepalived', text);
  assert.match(stderr, /^input:8: changed: .* move together with those of "vi51"/m);
});

it('import reports a floating address that no director would hold', async () => {
  for (const ip of ['192.0.2.1', '127.0.0.5']) {
    const flags = ['--strict', '--directors', '192.0.2.1,192.0.2.2'];
    const { code, stderr } = await importText('keepalived', instance(51, '', ip), { flags });
    assert.equal(code, 1);
    assert.match(stderr, /^input:1: changed: .* cannot be a floating address/m);
  }
});

import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { LabHost } from '../lab/host.ts';
import { banned, openTrackingSite } from './tracking-law.ts';

/** Firewalls in iptables that use conntrack. test/long/machine/native-firewalls.test.ts has those in nftables. */

const isNew = '-m conntrack --ctstate NEW';
const dropInvalid = '-m conntrack --ctstate INVALID -j DROP';
const byNew = `*filter
:INPUT DROP [0:0]
:site - [0:0]
-A INPUT -j site
-A site -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A site -p ipv6-icmp -j ACCEPT
-A site -s BANNED ${isNew} -j DROP
-A site -p tcp --dport 80 ${isNew} -j ACCEPT
-A site -p udp --dport 80 ${isNew} -j ACCEPT
-A site -j REJECT
COMMIT
`;
const byAddress = '*filter\n-A INPUT -s BANNED -j DROP\nCOMMIT\n';
const publishedPort = '*nat\n-A PREROUTING -p tcp --dport 80 -j REDIRECT --to-ports 81\nCOMMIT\n';
const masquerade = '*nat\n-A POSTROUTING -o eth1 -j MASQUERADE\nCOMMIT\n';

async function load(host: LabHost, rules: string): Promise<void> {
  for (const [family, command] of ['iptables', 'ip6tables'].entries())
    await host.check([`${command}-restore`, '-w', '--noflush'], {
      input: rules.replaceAll('BANNED', banned[family] ?? ''),
    });
}

for (const [name, rules] of Object.entries({
  'rules for NEW, and a published port of a container': byNew + publishedPort,
  'rules for NEW, and INVALID dropped in the table mangle': `${byNew}*mangle\n-A PREROUTING ${dropInvalid}\nCOMMIT\n`,
  'INVALID dropped before our rules': `*filter\n-I INPUT ${dropInvalid}\n-I FORWARD ${dropInvalid}\nCOMMIT\n${byAddress}`,
}))
  it(`every method works beside ${name}`, async (test) => {
    const site = await openTrackingSite(test, ['nat', 'dr', 'tun', 'own']);
    await site.whileFrozen(async () => {
      await load(site.host, rules);
      assert.notDeepEqual(await site.listWrong(), [], 'negative control');
    });
    await site.assertLaw();
  });

it('an SNAT service gets DR neither tracked nor masqueraded', async (test) => {
  const site = await openTrackingSite(test, ['dr', 'tun', 'own']);
  await load(site.host, byAddress + masquerade);
  // Some of these clients come in the middle of the reconcile that adds it.
  const clients: Promise<boolean>[] = [];
  const timer = setInterval(() => clients.push(site.isServed('dr')), 25);
  await site.assertLaw().finally(() => clearInterval(timer));
  assert.deepEqual(new Set(await Promise.all(clients)), new Set([true]));
  assert.deepEqual(await site.listTracked('dr'), []);
  assert.notDeepEqual(await site.listTracked('snat'), []);
});

/** One director with a SNAT service and a restricted one, on a host with rules of other programs. */
import type { TestContext } from 'node:test';
import { hasStatus, readStatus } from '../kernel/director-eyes.ts';
import { file, labPool, realServer, virtualService } from '../kernel/director-objects.ts';
import { LabDirector } from '../lab/director-process.ts';
import { layOutHosts } from '../upgrade/outcomes/hosts.ts';

const banned = '192.0.2.203';

/** As ufw leaves it, with a ban. @param end the last rule of INPUT, besides the policy */
export const firewallOf = (command: string, end = ''): string =>
  [
    '-P INPUT DROP',
    '-A INPUT -i lo -j ACCEPT',
    '-A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT',
    '-A INPUT -p icmp -j ACCEPT',
    '-A INPUT -s 192.0.2.9 -p tcp -m multiport --dports 22,2200:2222 -j ACCEPT',
    `-A INPUT -s ${banned} -j DROP`,
    ...(end === '' ? [] : [`-A INPUT ${end}`]),
  ]
    .map((rule) => `${command} ${rule}`)
    .join('\n');

export async function layOutDirector(context: TestContext, flags: readonly string[] = []) {
  const { network, isServed } = await layOutHosts(context);
  const [open, restricted] = [network.vip4(0), network.vip4(1)];
  const forwarding = { sourceNAT: true };
  const manifest = file(
    labPool,
    virtualService('web', open, { forwarding }),
    virtualService('private', restricted, { forwarding, sourceRanges: ['203.0.113.0/24'] }),
    ...['web', 'private'].map((name) => realServer(name, '198.51.100.11')),
  );
  const director = new LabDirector(network.director, { 'all.yaml': manifest }, flags);
  context.after(() => director.kill());
  await network.client.ip([`addr add ${banned}/24 dev eth0`]);
  return {
    director,
    run: (script: string) => network.director.check(['sh', '-ec', script]),
    /** Whether a usual client, a banned one and one outside the source ranges are served. */
    ask: () => Promise.all([isServed(open), isServed(open, { from: banned }), isServed(restricted)]),
    listProblems: () =>
      (hasStatus(director) ? readStatus(director).problems : []).filter(
        ({ reason }) => reason !== 'FirewallPassed',
      ),
    askDoctor: async () => {
      const argv = [
        'doctor',
        '--state-dir',
        director.stateDirectory,
        ...director.objectSourceFlags,
        ...flags,
      ];
      return (await director.command(argv)).stdout.replaceAll(/\s+/g, ' ');
    },
  };
}

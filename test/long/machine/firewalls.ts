import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { blocksOf } from '../../docs/pages.ts';
import { readStatus, type PackagePair } from './package-pair.ts';

export const banned = ['192.0.2.66', '2001:db8:c::66'] as const;

interface Firewall {
  /** The guide's commands that start with this word are run. */
  readonly program: string;
  readonly start: string;
  /** The guide bans only an IPv4 client. */
  readonly banIpv6: string;
  readonly reload: string;
  readonly stop: string;
  /** Closes the TCP port until the next reload. Undefined if the director opens this firewall itself. */
  readonly closePort?: string;
}

function readCommands(program: string, peer: string): string {
  const lines = blocksOf('docs/guides/firewalls.md').flatMap(({ text }) => text.split('\n'));
  return lines
    .filter((line) => line.startsWith(`${program} `))
    .join('\n')
    .replace('--add-port=80/tcp', '$& --add-port=80/udp')
    .replaceAll('203.0.113.9', banned[0])
    .replaceAll('192.0.2.2', peer);
}

/** The package on two hosts with a real firewall, which is set up as the guide says. */
export function describeFirewall(
  pair: PackagePair,
  { program, start, banIpv6, reload, closePort, stop }: Firewall,
): void {
  describe(`behind ${program}`, () => {
    after(async () => {
      for (const host of pair.hosts) await host.check(stop);
    });

    async function assertAdmission(): Promise<void> {
      assert.deepEqual((await pair.services.ask()).failed, []);
      assert.deepEqual((await pair.services.ask(undefined, [...banned])).served, []);
    }

    it('NAT and DR serve the client that will be banned: the control', async () => {
      await pair.untilServed(['nat', 'dr']);
      assert.deepEqual((await pair.services.ask(['nat', 'dr'], [...banned])).failed, []);
    });

    it('they work when the firewall starts, and their connections close', async () => {
      for (const [index, host] of pair.hosts.entries())
        await host.check([start, banIpv6, readCommands(program, `192.0.2.${2 - index}`)].join('\n'));
      await pair.untilSettled();
      await pair.untilServed(['nat', 'dr']);
      const held = await pair.services.hold(['nat', 'dr']);
      assert.deepEqual(await held.listBroken(), []);
      held.close();
      await pair.until('the server sees their end', () => held.haveEnded());
    });

    it('NAT, SNAT, DR and TUN work side by side, except for a banned client', async () => {
      await pair.serve();
      await assertAdmission();
    });

    it('a reload keeps open connections and the ban', async () => {
      const held = await pair.services.hold();
      for (const host of pair.hosts) await host.check(reload);
      await pair.untilServed();
      assert.deepEqual(await held.listBroken(), []);
      await assertAdmission();
      held.close();
      await pair.untilSettled();
    });

    if (closePort !== undefined)
      it('status warns of a closed port, until it is open', async () => {
        const { master } = pair;
        const isWarning = async (): Promise<boolean> => {
          await pair.services.ask();
          return JSON.stringify(readStatus(master)).includes('OtherFirewall');
        };
        await master.check(closePort);
        try {
          await pair.until('it warns', isWarning);
        } finally {
          await master.check(reload);
        }
        await pair.until('the warning ends', async () => !(await isWarning()));
        await pair.untilSettled();
      });

    it('status has no problems, and a drain keeps open connections and the ban', async (t) => {
      const { master } = pair;
      t.after(() => master.check('lvs-operator undrain director').then(() => pair.untilSettled()));
      assert.match(await master.check('lvs-operator status'), /no problems/);
      await pair.untilRelaying();
      const held = await pair.services.hold();
      await pair.untilSynchronized(held);
      await pair.drainMaster();
      assert.deepEqual(await held.listBroken(), []);
      await assertAdmission();
      held.close();
    });
  });
}

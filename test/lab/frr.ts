import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { until } from '../support/until.ts';
import { frrRoot } from './example-servers.ts';
import type { LabHost } from './host.ts';

const root = path.resolve(frrRoot);
const libraries = ['usr/lib/x86_64-linux-gnu/frr', 'usr/lib/x86_64-linux-gnu'];

/** Debian's FRR as a router with BGP and BFD, which installs its routes in the kernel of its host. */
export class LabFrr {
  readonly #folder = mkdtempSync(path.join(tmpdir(), 'frr-'));

  /** @param configuration of bgpd */
  static async start(host: Pick<LabHost, 'spawn'>, configuration: string): Promise<LabFrr> {
    const frr = new LabFrr();
    const file = (name: string): string => path.join(frr.#folder, name);
    // The package is not installed, and its daemons insist on this group.
    writeFileSync(file('group'), `frrvty:x:990:root\n${readFileSync('/etc/group', 'utf8')}`);
    const defaultRoutes = 'ip nht resolve-via-default\nipv6 nht resolve-via-default\n';
    // BIRD sends multihop BFD with a TTL of 64.
    const bfdd = 'bfd\n profile multihop\n  minimum-ttl 1\n';
    for (const [daemon, text] of Object.entries({ zebra: defaultRoutes, bfdd, bgpd: configuration })) {
      writeFileSync(file(`${daemon}.conf`), text);
      const argv = [
        ['env', `LD_LIBRARY_PATH=${libraries.map((folder) => path.join(root, folder)).join(':')}`],
        [
          path.join(root, 'usr/lib/frr', daemon),
          '--user=root',
          '--group=root',
          '--log=stdout',
          '--vty_port=0',
        ],
        [`--config_file=${file(`${daemon}.conf`)}`, `--pid_file=${file(`${daemon}.pid`)}`],
        [`--socket=${file('zserv')}`, `--vty_socket=${frr.#folder}`],
        daemon === 'bfdd' ? [`--bfdctl=${file('bfdd.sock')}`] : [],
      ].flat();
      const withGroup = 'mount --bind "$0" /etc/group && exec "$@"';
      const child = host.spawn(['unshare', '--mount', 'sh', '-c', withGroup, file('group'), ...argv]);
      let log = '';
      for (const stream of [child.stdout, child.stderr])
        stream?.setEncoding('utf8').on('data', (line: string) => (log += line));
      await until(`${daemon} listens`, () => {
        if (child.exitCode !== null) throw new Error(`${daemon} has exited: ${log}`);
        return existsSync(file(`${daemon}.vty`));
      });
    }
    return frr;
  }

  /** Runs a `show` command, and parses its JSON. A reply ends with three zero bytes and a status. */
  async show<Reply>(what: string, daemon = 'bgpd'): Promise<Reply> {
    const socket = connect(path.join(this.#folder, `${daemon}.vty`)).setEncoding('utf8');
    await once(socket, 'connect');
    const chunks: AsyncIterator<string, string> = socket[Symbol.asyncIterator]();
    let text = '';
    for (const command of ['enable', `show ${what} json`]) {
      socket.write(`${command}\0`);
      for (text = ''; text.at(-4) !== '\0';) text += (await chunks.next()).value;
    }
    socket.destroy();
    return JSON.parse(text.slice(0, -4)) as Reply;
  }
}

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { LabHost } from '../lab/host.ts';
import type { LabNetwork } from '../lab/network.ts';
import { holdConnections, sendRequests, startServers } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { conditionOf, configFlags, hasStatus, readStatus, sleep } from './director-eyes.ts';
import { file, objectText, realServer, virtualService } from './director-objects.ts';
import { AddressWatch, layOutPair, pairGateway } from './director-pair.ts';

export const vip = '192.0.2.150';
/** In a second network, on `eth2`. */
export const secondVip = '203.0.113.50';

/** Directors that are started one by one, with NAT services on two uplinks. */
export class ElectionRig {
  readonly network: LabNetwork;
  readonly directors: readonly LabDirector[];
  readonly watch: AddressWatch;
  readonly #wires: LabHost;
  readonly #files = new Map<LabDirector, string>();

  private constructor(network: LabNetwork, spec: object) {
    this.network = network;
    this.watch = new AddressWatch(network);
    this.#wires = new LabHost('switch', network.client.namespace.replace(/client$/, 'switch'));
    const ports = [80, 7].map((port) => ({ name: `port-${port}`, port }));
    const manifest = file(
      objectText('AddressPool', 'lab', {
        addresses: ['192.0.2.150-192.0.2.159', `${secondVip}/32`],
        namespaces: ['default'],
        realServerCIDRs: ['198.51.100.0/24'],
      }),
      ...Object.entries({ web: vip, partner: secondVip }).flatMap(([name, ip]) => [
        virtualService(name, ip, { ports, ...spec }),
        realServer(name, network.realServers[name === 'web' ? 0 : 1].rip4),
      ]),
    );
    this.directors = network.directors.map((host) => {
      const flags = configFlags({});
      const director = new LabDirector(host, { 'all.yaml': manifest }, flags);
      this.#files.set(director, flags[1]);
      return director;
    });
  }

  /** @param spec more fields of the VirtualServices */
  static async layOut(directors: 2 | 3, spec: object = {}): Promise<ElectionRig> {
    const rig = new ElectionRig(await layOutPair(2, directors), spec);
    const { client, realServers } = rig.network;
    await rig.wire('add second type bridge stp_state 0 forward_delay 0', 'set second up');
    for (const [index, host] of [client, ...rig.network.directors].entries()) {
      const port = `${host.name}-eth2`;
      await rig.wire(
        `add ${port} type veth peer name eth2 netns ${host.namespace}`,
        `set ${port} master second up`,
      );
      await host.ip(['link set eth2 up', `address add 203.0.113.${index + 1}/24 dev eth2`]);
    }
    await startServers(realServers, { http: [80], echo: [7] });
    return rig;
  }

  async remove(): Promise<void> {
    this.watch.close();
    await this.network.remove();
  }

  /** Runs `ip link` commands on the switches, whose ports have names such as `director2-eth0`. */
  wire(...commands: readonly string[]): Promise<void> {
    return this.#wires.ip(commands.map((command) => `link ${command}`));
  }

  /** Whether the switches forward for this director. Its links stay up either way. */
  forward({ host }: LabDirector, does: boolean): Promise<void> {
    return this.wire(
      ...['clients', 'servers', 'second'].map(
        (bridge, index) => `set ${host.name}-eth${index} ${does ? `master ${bridge}` : 'nomaster'}`,
      ),
    );
  }

  /** Starts or restarts a director with this list. */
  async start(director: LabDirector, listed = this.directors, settings = {}): Promise<void> {
    const directors = listed.map((one) => this.network.directors[this.directors.indexOf(one)].uplink.ip4);
    const head = { apiVersion: 'networking.lvs-operator.io/v1alpha1', kind: 'DirectorConfiguration' };
    const failover = { directors, gatewayAddresses: [pairGateway], ...settings };
    writeFileSync(this.#files.get(director), JSON.stringify({ ...head, failover }));
    await director.stop();
    await director.start();
    await until('it has a status', () => hasStatus(director) && readStatus(director).pid === director.pid);
  }

  /** The logs of all keepalived processes, without the lines that repeat with each advert. */
  readLogs(): string {
    return this.directors
      .flatMap(({ host, stateDirectory }) =>
        readFileSync(join(stateDirectory, 'failover/keepalived.log'), 'utf8')
          .split('\n')
          .filter((line, index, lines) => line !== lines[index - 1])
          .map((line) => `${host.name}: ${line}`),
      )
      .join('\n');
  }

  async untilSays(director: LabDirector, type: string, verdict: string): Promise<void> {
    await until(
      `${director.host.name} says ${type} ${verdict}`,
      () => conditionOf(director, type) === verdict,
    );
  }

  async untilServed(by: LabDirector, ip = vip): Promise<void> {
    await this.watch.untilOwned(ip, this.network.directors[this.directors.indexOf(by)]);
    const job = { host: ip, port: 80, count: 3, timeoutMs: 1000 };
    await until(
      `clients of ${ip} are served`,
      async () => (await sendRequests(this.network.client, job)).failed === 0,
    );
  }

  /** Opens connections that last. @returns a function that closes them and tells how many broke */
  async hold(everyMs = 500): Promise<() => Promise<number>> {
    const held = await holdConnections(this.network.client, { host: vip, port: 7, connections: 5, everyMs });
    // The directors tell each other of a connection within this time.
    await sleep(6000);
    return async () => {
      await sleep(5000);
      const { opened, broken } = await held.stop();
      assert.equal(opened, 5);
      return broken;
    };
  }
}

/** Returns a rig that is removed after the test. */
export async function layOutElection(
  t: TestContext,
  directors: 2 | 3,
  spec: object = {},
): Promise<ElectionRig> {
  const rig = await ElectionRig.layOut(directors, spec);
  t.after(() => rig.remove());
  return rig;
}

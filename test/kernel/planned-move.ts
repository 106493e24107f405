import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { LabDirector } from '../lab/director-process.ts';
import type { LabHost } from '../lab/host.ts';
import type { LabNetwork } from '../lab/network.ts';
import { holdConnections, startServers } from '../lab/traffic.ts';
import { sleep } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';
import { AddressWatch, startPair } from './director-pair.ts';

const connections = 5;
const forwarding = { method: 'NAT', sourceNAT: true };

/** Two directors with services whose connections survive a planned move only if our packet marks work. */
export class MovingPair {
  readonly directors: readonly LabDirector[];
  readonly #network: LabNetwork;
  readonly #watch: AddressWatch;

  private constructor(network: LabNetwork, directors: readonly LabDirector[]) {
    this.#network = network;
    this.directors = directors;
    this.#watch = new AddressWatch(network);
  }

  /** @param edit changes the manifests */
  static async start(
    network: LabNetwork,
    program?: string,
    edit = (text: string): string => text,
  ): Promise<MovingPair> {
    await startServers(network.realServers, { echo: [7] });
    const ports = [{ name: 'echo', port: 7 }];
    const objects = ['Separate', 'Together'].flatMap((portGrouping, index) => [
      virtualService(`echo${index}`, network.vip4(index), { ports, forwarding, portGrouping }),
      realServer(
        `echo${index}`,
        network.realServers.map(({ rip4 }) => rip4),
      ),
    ]);
    const manifests = { 'all.yaml': edit(file(labPool, ...objects)) };
    return new MovingPair(network, await startPair(network, manifests, {}, program));
  }

  /** The owner of the addresses, and the standby. */
  async roles(): Promise<readonly [LabDirector, LabDirector]> {
    const owner = await this.#watch.untilOwned(this.#network.vip4(0));
    const [first, second] = this.directors;
    return first.host === owner ? [first, second] : [second, first];
  }

  /** Ends the keepalived of the owner, as the end of its pod does. */
  async move(): Promise<void> {
    const [owner, standby] = await this.roles();
    process.kill(Number(readFileSync(join(owner.stateDirectory, 'keepalived.pid'), 'utf8')), 'SIGTERM');
    await this.#watch.untilOwned(this.#network.vip4(0), standby.host);
  }

  /** How many of the connections to each of the two services break. If one hangs, all count. */
  async countLostDuring(happening: () => Promise<void>): Promise<readonly number[]> {
    await this.roles();
    const job = { port: 7, connections, everyMs: 200 };
    const held = await Promise.all(
      [0, 1].map((index) =>
        holdConnections(this.#network.client, { ...job, host: this.#network.vip4(index) }),
      ),
    );
    await sleep(6000);
    await happening();
    await sleep(15_000);
    const counts = await Promise.all(held.map((one) => one.stop()));
    assert.deepEqual(
      counts.map(({ opened }) => opened),
      [connections, connections],
    );
    return counts.map(({ broken, longestGapMs }) => (longestGapMs > 10_000 ? connections : broken));
  }

  close(): void {
    this.#watch.close();
  }
}

export const noneLost = [0, 0];
export const allLost = [connections, connections];

export async function iptables(host: LabHost, line: string): Promise<void> {
  await host.check(['iptables', '--wait', ...line.split(' ')]);
}

/** The control: packets that are passed on get the bit that kube-proxy masquerades. */
export async function addMasqueradeBit({ directors }: LabNetwork): Promise<void> {
  for (const host of directors)
    await iptables(host, '-t mangle -A POSTROUTING -m mark --mark 0x60000001 -j MARK --or-mark 0x4000');
}

import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { askEndpoint } from '../lab/ask-endpoint.ts';
import { LabDirector, productFile } from '../lab/director-process.ts';
import { layOutNetwork, type DirectorHost, type LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { Eyes } from './director-eyes.ts';

/** The default gateway of the real servers. It moves with the virtual addresses. */
export const pairGateway = '198.51.100.254';

/** A network with directors whose real servers answer through the owner of the addresses. */
export async function layOutPair(realServers = 2, directors = 2): Promise<LabNetwork> {
  const network = await layOutNetwork({ realServers, directors });
  for (const server of network.realServers) await server.ip([`route replace default via ${pairGateway}`]);
  return network;
}

/**
 * Directors that share their addresses, as docs/guides/failover.md sets them up. Starts them.
 * @param settings more fields of `failover`
 */
export async function startPair(
  { directors }: LabNetwork,
  manifests: Readonly<Record<string, string>>,
  settings: Readonly<Record<string, unknown>> = {},
  program = productFile,
): Promise<readonly LabDirector[]> {
  const file = join(mkdtempSync(join(tmpdir(), 'pair-')), 'director.yaml');
  const failover = {
    directors: directors.map(({ uplink }) => uplink.ip4),
    gatewayAddresses: [pairGateway],
    ...settings,
  };
  const head = { apiVersion: 'networking.lvs-operator.io/v1alpha1', kind: 'DirectorConfiguration' };
  writeFileSync(file, JSON.stringify({ ...head, failover }));
  const pair = directors.map((host) => new LabDirector(host, manifests, ['--config', file]));
  for (const director of pair) director.program = program;
  await Promise.all(pair.map((director) => director.start()));
  return pair;
}

/** Of its parent and its child, as far as they run. */
export function keepalivedPids({ stateDirectory }: Pick<LabDirector, 'stateDirectory'>): readonly number[] {
  return ['keepalived.pid', 'keepalived-vrrp.pid']
    .map((name) => join(stateDirectory, name))
    .flatMap((path) => (existsSync(path) ? [Number(readFileSync(path, 'utf8'))] : []))
    .filter((pid) => existsSync(`/proc/${pid}`));
}

/** How many connections to the shared addresses each director knows, as its metrics say. */
export async function countKnownConnections({ directors }: Pick<LabNetwork, 'directors'>): Promise<number[]> {
  const sockets = new LabSockets();
  try {
    return await Promise.all(
      directors.map(async (host) => {
        const { body } = await askEndpoint(sockets, host, { path: '/metrics' });
        return Number(/^lvs_director_shared_connections\{.*\} (\d+)$/m.exec(body)?.[1]);
      }),
    );
  } finally {
    sockets.close();
  }
}

/** Sees which directors have an address, without starting a program. */
export class AddressWatch {
  readonly #eyes: ReadonlyMap<DirectorHost, Eyes>;

  constructor({ directors }: Pick<LabNetwork, 'directors'>) {
    this.#eyes = new Map(directors.map((host) => [host, new Eyes(host)]));
  }

  owners(ip: string): readonly DirectorHost[] {
    return [...this.#eyes]
      .filter(([, eyes]) => eyes.addressLines().some((line) => line.startsWith(`${ip}/`)))
      .map(([host]) => host);
  }

  /** The host that has the address, once it is the only one. @param by waits for this one */
  async untilOwned(ip: string, by?: DirectorHost): Promise<DirectorHost> {
    let found: DirectorHost | undefined;
    await until(`one director has ${ip}`, () => {
      const all = this.owners(ip);
      found = all[0];
      return all.length === 1 && (by === undefined || found === by);
    });
    if (found === undefined) throw new Error(`no director has ${ip}`);
    return found;
  }

  /** Each set of hosts that has had the address meanwhile, by their names. '': no host had it. */
  async ownersDuring(ip: string, happening: () => Promise<void>): Promise<string[]> {
    const seen = new Set<string>();
    const timer = setInterval(
      () =>
        seen.add(
          this.owners(ip)
            .map(({ name }) => name)
            .join(),
        ),
      50,
    );
    try {
      await happening();
    } finally {
      clearInterval(timer);
    }
    return [...seen];
  }

  close(): void {
    for (const eyes of this.#eyes.values()) eyes.close();
  }
}

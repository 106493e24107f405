import { after, before } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { holdConnections, startServers, type HoldCounts, type RunningTraffic } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { Eyes } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';

/** What `serveEcho` has started. Its parts exist from `before` to `after` of the test file. */
export interface EchoRig {
  readonly network: LabNetwork;
  readonly director: LabDirector;
  readonly eyes: Eyes;
  /** Key of the service in the table. */
  readonly service: string;
  /** Connections with a line every few milliseconds. */
  readonly hold: (connections: number, everyMs: number) => Promise<RunningTraffic<HoldCounts>>;
}

/**
 * A director with one service, TCP port 7 on the first address of its network, and two real servers that say what they hear.
 * The second one has a file of its own, `echo-12.yaml`.
 * @param spec more fields of the VirtualService
 */
export function serveEcho(spec: Readonly<Record<string, unknown>>): () => EchoRig {
  let rig: EchoRig | undefined;
  before(async () => {
    const network = await layOutNetwork({ realServers: 2 });
    await startServers(network.realServers, { echo: [7], http: [80], udp: [53] });
    const host = network.vip4(0);
    const director = new LabDirector(network.director, {
      'pool.yaml': labPool,
      'echo.yaml': file(
        virtualService('echo', host, { ports: [{ name: 'echo', port: 7 }], ...spec }),
        realServer('echo', '198.51.100.11'),
      ),
      'echo-12.yaml': realServer('echo', '198.51.100.12'),
    });
    await director.start();
    const eyes = new Eyes(network.director);
    await until('the address is bound', () => eyes.addressLines().some((line) => line.startsWith(host)));
    const hold = (connections: number, everyMs: number) =>
      holdConnections(network.client, { host, port: 7, connections, everyMs, longestMs: 600_000 });
    rig = { network, director, eyes, service: `TCP ${host}:7`, hold };
  });
  after(async () => {
    await rig?.director.stop();
    rig?.eyes.close();
    await rig?.network.remove();
  });
  return () => {
    if (rig === undefined) throw new Error('the rig exists from `before` on');
    return rig;
  };
}

import { readFileSync } from 'node:fs';
import { realServerType, virtualServiceType } from '#cluster';
import { LabSockets } from '../../test/lab/sockets.ts';
import { chapter, observe, say, showRow } from '../screen.ts';
import type { Stage } from '../stage.ts';
import { untilReady, type Web } from '../web.ts';

const file = Buffer.alloc(10_000_000);
const widths = [8, 14, 18];

export async function compareForwarding(stage: Stage, web: Web): Promise<void> {
  const { machine, network } = stage;
  chapter('NAT, direct routing (DR) and tunnelling (TUN)');
  say('Three more VirtualServices lead to a machine outside the cluster, and the');
  say("client downloads one file from each. The directors' interfaces count bytes.\n");
  await new LabSockets().serve(machine, 'TCP', 80, {
    onConnection: (socket) => socket.once('data', () => socket.end(file)),
  });
  const [NAT, DR, TUN] = await Promise.all([expose(stage, 'NAT'), expose(stage, 'DR'), expose(stage, 'TUN')]);
  await machine.prepareForTunnel([DR, TUN]);

  showRow(widths, 'METHOD', 'VIP', 'CLIENT RECEIVED', 'DIRECTORS SENT');
  let isRight = true;
  for (const [method, vip] of Object.entries({ NAT, DR, TUN })) {
    await web.watch.untilOwned(vip);
    const before = countSentBytes(stage);
    const download = `exec 3<>/dev/tcp/${vip}/80 && echo >&3 && wc -c <&3`;
    const received = Number(await network.client.check(['bash', '-c', download]));
    const sent = countSentBytes(stage) - before;
    showRow(widths, method, vip, formatBytes(received), formatBytes(sent));
    isRight &&= received === file.length && (method === 'NAT' ? sent > received : sent < received / 10);
  }
  say();
  observe('With DR and TUN, the response goes straight to the client.', isRight);
}

/** Returns the VIP. */
async function expose(stage: Stage, method: string): Promise<string> {
  const { objects } = stage.cluster;
  const name = method.toLowerCase();
  await objects.create(virtualServiceType, name, { spec: { ports: [{ port: 80 }], forwarding: { method } } });
  await objects.create(realServerType, name, {
    spec: { virtualServiceRef: { name }, addresses: [stage.machine.rip4] },
  });
  return untilReady(stage, name);
}

/** In /proc/net/dev, the sent bytes follow eight counters of received traffic. */
function countSentBytes({ directors }: Stage): number {
  return directors
    .flatMap(({ pid }) => [
      ...readFileSync(`/proc/${pid}/net/dev`, 'utf8').matchAll(/eth\d:\s*(?:\d+\s+){8}(\d+)/g),
    ])
    .reduce((sum, [, bytes]) => sum + Number(bytes), 0);
}

function formatBytes(bytes: number): string {
  return `${Math.round(bytes / 1000).toLocaleString('en')} kB`.padStart(9);
}

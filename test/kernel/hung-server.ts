import { setTimeout as sleep } from 'node:timers/promises';
import type { LabHost } from '../lab/host.ts';
import type { LabSockets } from '../lab/sockets.ts';

/** Accepts connections, and never responds. */
export async function hang(sockets: LabSockets, host: LabHost, port = 80): Promise<void> {
  await sockets.serve(host, 'TCP', port, { onConnection: (socket) => void socket.resume() });
}

/** Opens 15 connections a second, whose clients give up after four seconds. @returns the part that got no response */
export async function measureLoss(
  sockets: LabSockets,
  client: LabHost,
  vip: string,
  seconds: number,
): Promise<number> {
  const asked = [];
  for (let left = 15 * seconds; left > 0; left--) {
    asked.push(sockets.ask(client, vip, 80, { timeoutMs: 4000 }));
    await sleep(1000 / 15);
  }
  const answers = await Promise.all(asked);
  return answers.filter(({ outcome }) => outcome !== 'answered').length / answers.length;
}

import { readFile } from 'node:fs/promises';
import { formatObjectRef } from '#api';
import { ipToBytes, keepIfEqual } from '#base';
import type { DesiredVirtualService } from '#plan';
import type { ProblemStatus } from '../source/desired-source.ts';
import type { Follower, FollowerReport, Reconciled } from './follower.ts';

/** Warns of programs of the host that listen on a port which a service has on the node's address. */
export class HostListeners implements Follower {
  #problems: readonly ProblemStatus[] = [];

  follow({ declared, plan, isFull }: Reconciled): FollowerReport {
    if (isFull || plan.changes.some((one) => one.type === 'ipvs' && !('realServer' in one.operation)))
      void this.#search([...declared.services.values()].filter(({ isOnNode }) => isOnNode));
    return { problems: this.#problems };
  }

  /** The kernel visits all its sockets for these files, so they are read on the thread pool. */
  async #search(services: readonly DesiredVirtualService[]): Promise<void> {
    const read = (name: string) => readFile(`/proc/net/${name}`, 'utf8').catch(() => '');
    const files = await Promise.all((services.length > 0 ? ['tcp', 'tcp6', 'udp', 'udp6'] : []).map(read));
    const problems = services.flatMap(({ key, owner }): readonly ProblemStatus[] => {
      if (key.kind !== 'address' || key.protocol === 'SCTP') return [];
      // Addresses are printed in little-endian words. A socket on :: usually accepts IPv4 too.
      const own = Buffer.from(ipToBytes(key.vip)).swap32().toString('hex');
      const address = own.length === 8 ? `0+|(0{16}FFFF0000)?${own}` : `0{32}|${own}`;
      const [at, state] = key.protocol === 'TCP' ? [0, '0A'] : [2, '07'];
      const listener = new RegExp(`: (${address}):0*${key.port.toString(16)} \\S+ ${state} `, 'i');
      if (!files.slice(at, at + 2).some((text) => listener.test(text))) return [];
      const message = `A program of the host listens on ${key.protocol} port ${key.port}, but this service gets the clients of ${key.vip} there.`;
      const object = formatObjectRef(owner);
      return [{ where: object, object, severity: 'warning', reason: 'PortOfHost', message }];
    });
    this.#problems = keepIfEqual(this.#problems, problems);
  }
}

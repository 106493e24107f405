import { readFile } from 'node:fs/promises';
import { formatObjectRef } from '#api';
import { ipToBytes, keepIfEqual } from '#base';
import type { DesiredVirtualService } from '#plan';
import type { ProblemStatus } from '../source/desired-source.ts';
import type { Follower, FollowerReport, AppliedReconcile } from './follower.ts';

const procFiles = [
  ...['port_range', 'reserved_ports'].map((name) => `sys/net/ipv4/ip_local_${name}`),
  ...['tcp', 'tcp6', 'udp', 'udp6'].map((name) => `net/${name}`),
];

/** @param list such as `32768 60999` or `8080,9000-9010` */
const hasPort = (list: string, port: number): boolean =>
  [...list.matchAll(/(\d+)(?:[-\s](\d+))?/g)].some(
    ([, first, last = first]) => port >= Number(first) && port <= Number(last),
  );

/**
 * Warns about services on the node's own address whose port the host uses too: a program listens on it, or it is in the
 * range of ephemeral source ports.
 */
export class PortClashMonitor implements Follower {
  #problems: readonly ProblemStatus[] = [];

  follow({ declared, plan, isFull }: AppliedReconcile): FollowerReport {
    // /proc is searched again only in a full reconcile, or if an IPVS service itself has changed.
    if (
      isFull ||
      plan.changes.some((change) => change.type === 'ipvs' && !('realServer' in change.operation))
    )
      void this.#search([...declared.services.values()].filter(({ isOnNode }) => isOnNode));
    return { problems: this.#problems };
  }

  /** The kernel visits all its sockets for these files, so they are read on the thread pool. */
  async #search(services: readonly DesiredVirtualService[]): Promise<void> {
    const read = (name: string) => readFile(`/proc/${name}`, 'utf8').catch(() => '');
    const [range = '', reserved = '', ...files] = await Promise.all(
      (services.length > 0 ? procFiles : []).map(read),
    );
    const problems = services.flatMap(({ key, owner }): readonly ProblemStatus[] => {
      if (key.kind !== 'address' || key.protocol === 'SCTP') return [];
      // Addresses are printed in little-endian words. A socket on :: usually accepts IPv4 too.
      const vipHex = Buffer.from(ipToBytes(key.vip)).swap32().toString('hex');
      const address = vipHex.length === 8 ? `0+|(0{16}FFFF0000)?${vipHex}` : `0{32}|${vipHex}`;
      // In these files, the socket state 0A is a TCP listener, and 07 an unconnected UDP socket.
      const [fileIndex, state] = key.protocol === 'TCP' ? [0, '0A'] : [2, '07'];
      const listener = new RegExp(`: (${address}):0*${key.port.toString(16)} \\S+ ${state} `, 'i');
      const isListening = files.slice(fileIndex, fileIndex + 2).some((text) => listener.test(text));
      if (!isListening && (!hasPort(range, key.port) || hasPort(reserved, key.port))) return [];
      const message = isListening
        ? `A program of the host listens on ${key.protocol} port ${key.port}, but this service gets the clients of ${key.vip} there.`
        : `Connections of the host fail if they get ${key.port} as their source port. Add it to the sysctl net.ipv4.ip_local_reserved_ports.`;
      const object = formatObjectRef(owner);
      return [{ where: object, object, severity: 'warning', reason: 'PortOfHost', message }];
    });
    this.#problems = keepIfEqual(this.#problems, problems);
  }
}

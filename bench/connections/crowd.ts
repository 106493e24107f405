import { setImmediate } from 'node:timers/promises';
import koffi from 'koffi';
import { inNetns, loadLibc } from '#netlink';
import type { LabHost } from '../../test/lab/host.ts';

/** The clients have addresses of this network, which no host owns. */
export const crowdNetwork = '198.19.0.0/16';
export const crowdPort = 80;

const batchSize = 100;
const packetBytes = 40;
const [SYN, ACK] = [0x02, 0x10];
const [AF_INET, SOCK_RAW, IPPROTO_TCP, IP_HDRINCL, MSG_DONTWAIT] = [2, 3, 6, 3, 0x40];
/** For each packet: its bytes, a sockaddr_in at 48 and an iovec at 64. */
const slotBytes = 80;

const library = koffi.load(null);
const sendmmsg = library.func('int sendmmsg(int, void *, uint32_t, int)');
const recvmmsg = library.func('int recvmmsg(int, void *, uint32_t, int, void *)');

/** A raw TCP socket on a host of the lab, which sends and receives a batch in one system call. */
export class BatchSocket {
  readonly #fd: number;
  readonly #slots = Buffer.alloc(batchSize * slotBytes);
  /** struct mmsghdr of a 64-bit host. */
  readonly #messages = Buffer.alloc(batchSize * 64);
  readonly packets = Array.from({ length: batchSize }, (_, at) => this.#slots.subarray(at * slotBytes));

  constructor(host: LabHost) {
    const libc = loadLibc();
    this.#fd = inNetns(libc, host.netnsPath, () => libc.socket(AF_INET, SOCK_RAW, IPPROTO_TCP));
    libc.setsockopt(this.#fd, 0, IP_HDRINCL, Uint8Array.of(1, 0, 0, 0), 4);
    for (const [at, packet] of this.packets.entries()) {
      const address = koffi.address(this.#slots) + BigInt(at * slotBytes);
      packet.writeBigUInt64LE(address, 64);
      packet.writeUInt32LE(packetBytes, 72);
      this.#messages.writeBigUInt64LE(address + 48n, at * 64);
      this.#messages.writeUInt32LE(16, at * 64 + 8);
      this.#messages.writeBigUInt64LE(address + 64n, at * 64 + 16);
      this.#messages.writeUInt32LE(1, at * 64 + 24);
    }
  }

  /** The kernel forwards each packet within the system call. @returns microseconds for a packet */
  send(count = batchSize): number {
    const startMs = performance.now();
    // After a part of the batch, sendmmsg reports no error, so only the next call tells a lasting one.
    for (let sent = 0; sent < count;) {
      const more = Number(sendmmsg(this.#fd, this.#messages.subarray(sent * 64), count - sent, 0));
      if (more < 0) throw new Error(`sendmmsg failed with errno ${koffi.errno()}`);
      sent += more;
    }
    return (1000 * (performance.now() - startMs)) / count;
  }

  receive(): number {
    return Math.max(0, Number(recvmmsg(this.#fd, this.#messages, batchSize, MSG_DONTWAIT, null)));
  }
}

type End = readonly [address: number, port: number];

/** Both sides begin with the sequence number 1, and send no data. */
export function writePacket(packet: Buffer, from: End, to: End, flags: number): void {
  packet.fill(0, 0, packetBytes).set([0x45, 0, 0, packetBytes, 0, 0, 0, 0, 64, IPPROTO_TCP]);
  packet.writeUInt32BE(from[0], 12);
  packet.writeUInt32BE(to[0], 16);
  packet.writeUInt16BE(from[1], 20);
  packet.writeUInt16BE(to[1], 22);
  packet.writeUInt32BE((flags & SYN) === 0 ? 2 : 1, 24);
  packet.writeUInt32BE((flags & ACK) === 0 ? 0 : 2, 28);
  packet.set([0x50, flags, 0x40], 32);
  let sum = IPPROTO_TCP + 20;
  for (let offset = 12; offset < packetBytes; offset += 2) sum += packet.readUInt16BE(offset);
  packet.writeUInt16BE(0xffff - (sum % 0xffff), 36);
  packet.writeUInt16LE(AF_INET, 48);
  packet.writeUInt32BE(to[0], 52);
}

/** Many established TCP connections that exist only in the director: neither end has a socket. */
export class Crowd {
  readonly #client: BatchSocket;
  readonly #server: BatchSocket;
  readonly #vip: End;
  #size = 0;

  private constructor(client: LabHost, server: LabHost, vip: string) {
    this.#client = new BatchSocket(client);
    this.#server = new BatchSocket(server);
    this.#vip = [Buffer.from(vip.split('.').map(Number)).readUInt32BE(), crowdPort];
  }

  /** @param isAnswered whether the server replies to SYNs, as conntrack needs it for SNAT */
  static async open(
    { client, server }: { readonly client: LabHost; readonly server: LabHost },
    { vip, size, isAnswered }: { readonly vip: string; readonly size: number; readonly isAnswered: boolean },
  ): Promise<Crowd> {
    const rules = [
      `-A PREROUTING -p tcp --dport ${crowdPort} ${isAnswered ? '! --syn' : ''} -j DROP`,
      `-A OUTPUT -p tcp --sport ${crowdPort} --tcp-flags RST RST -j DROP`,
    ];
    await server.check(['iptables-restore'], { input: `*raw\n${rules.join('\n')}\nCOMMIT\n` });
    await client.run(['ping', '-c', '1', '-W', '2', vip]);
    const crowd = new Crowd(client, server, vip);
    for (; crowd.#size < size; crowd.#size += batchSize) {
      crowd.#send((at) => crowd.#size + at, SYN);
      if (isAnswered) crowd.#answer();
      crowd.#send((at) => crowd.#size + at, ACK);
      if (crowd.#size % 2000 === 0) await setImmediate();
    }
    return crowd;
  }

  /** Sends packets of random connections. @returns microseconds for a packet */
  timeBatch(): number {
    return this.#send(() => Math.floor(Math.random() * this.#size), ACK);
  }

  #send(connectionAt: (at: number) => number, flags: number): number {
    for (const [at, packet] of this.#client.packets.entries()) {
      const connection = connectionAt(at);
      const client = [0xc6130001 + Math.floor(connection / 60_000), 1024 + (connection % 60_000)] as const;
      writePacket(packet, client, this.#vip, flags);
    }
    return this.#client.send();
  }

  #answer(): void {
    const count = this.#server.receive();
    for (const packet of this.#server.packets.slice(0, count)) {
      const server = [packet.readUInt32BE(16), packet.readUInt16BE(22)] as const;
      writePacket(packet, server, [packet.readUInt32BE(12), packet.readUInt16BE(20)], SYN | ACK);
    }
    if (count > 0) this.#server.send(count);
  }
}

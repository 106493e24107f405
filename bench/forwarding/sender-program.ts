/**
 * `sender.mjs SOURCE VIP[:PORT]…` sends TCP packets of 40 bytes to the VIPs in turn, by default to port 80. For each line `known` or `new`
 * on its input it sends one batch, and prints the nanoseconds that a packet took. The kernel forwards each packet within
 * the system call, so that time includes the director.
 */
import { createInterface } from 'node:readline';
import koffi from 'koffi';

const batchSize = 250;
const packetBytes = 40;
const SYN = 0x02;
const ACK = 0x10;
const AF_INET = 2;
const SOCK_RAW = 3;
const IPPROTO_RAW = 255;

const libc = koffi.load(null);
const socket = libc.func('int socket(int, int, int)') as (...args: number[]) => number;
const sendmmsg = libc.func('int sendmmsg(int, void *, uint32_t, int)') as (
  fd: number,
  messages: Buffer,
  count: number,
  flags: number,
) => number;

const [source = [], ...vips] = process.argv.slice(2).map((ip) => ip.split(/[.:]/).map(Number));
const fd = socket(AF_INET, SOCK_RAW, IPPROTO_RAW);

/** For each packet: its bytes, a sockaddr_in at 48 and an iovec at 64. */
const slotBytes = 80;
const slots = Buffer.alloc(batchSize * slotBytes);
/** struct mmsghdr of a 64-bit host. */
const messages = Buffer.alloc(batchSize * 64);
for (let index = 0; index < batchSize; index++) {
  const slot = koffi.address(slots) + BigInt(index * slotBytes);
  slots.writeBigUInt64LE(slot, index * slotBytes + 64);
  slots.writeUInt32LE(packetBytes, index * slotBytes + 72);
  messages.writeBigUInt64LE(slot + 48n, index * 64);
  messages.writeUInt32LE(16, index * 64 + 8);
  messages.writeBigUInt64LE(slot + 64n, index * 64 + 16);
  messages.writeUInt32LE(1, index * 64 + 24);
}

function writePacket(slot: Buffer, connection: number, flags: number): void {
  // A prime stride spreads a batch over the whole table.
  const target = vips[(connection * 7919) % vips.length] ?? [];
  const vip = target.slice(0, 4);
  slot.fill(0, 0, packetBytes);
  slot.set([0x45, 0, 0, packetBytes, 0, 0, 0, 0, 64, 6, 0, 0, ...source, ...vip]);
  slot.writeUInt16BE(1024 + connection, 20);
  slot.writeUInt16BE(target[4] ?? 80, 22);
  slot.writeUInt32BE(flags === SYN ? 1 : 2, 24);
  slot.writeUInt32BE(flags === SYN ? 0 : 1, 28);
  slot.set([0x50, flags, 0x40], 32);
  let sum = 6 + 20;
  for (let offset = 12; offset < packetBytes; offset += 2) sum += slot.readUInt16BE(offset);
  slot.writeUInt16BE(0xffff - (sum % 0xffff), 36);
  slot.writeUInt16LE(AF_INET, 48);
  slot.set(vip, 52);
}

/** @returns nanoseconds for a packet */
function sendBatch(firstConnection: number, flags: number): number {
  for (let index = 0; index < batchSize; index++)
    writePacket(slots.subarray(index * slotBytes), firstConnection + index, flags);
  const start = process.hrtime.bigint();
  const sent = sendmmsg(fd, messages, batchSize, 0);
  const nanoseconds = Number(process.hrtime.bigint() - start);
  if (sent !== batchSize) throw new Error(`sendmmsg sent ${sent} packets, errno ${koffi.errno()}`);
  return nanoseconds / batchSize;
}

let connections = 0;
for await (const line of createInterface({ input: process.stdin })) {
  if (line === 'known') console.log(sendBatch(0, ACK));
  else {
    console.log(sendBatch(connections, SYN));
    connections += batchSize;
  }
}

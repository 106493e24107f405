import { AF_PACKET, SOCK_CLOEXEC, SOCK_RAW, formatErrno, isLittleEndianHost, type Libc } from '#netlink';
import { assemble, drop } from './bpf.ts';
import * as uapi from './uapi.ts';

/**
 * The beginning of one packet. `linkOffset`, `networkOffset` and `end` are offsets in `bytes`: of the link header, the IP header,
 * and the end of the captured part. It is valid only during the call that gets it.
 */
export interface Frame {
  readonly bytes: Buffer;
  readonly linkOffset: number;
  readonly networkOffset: number;
  readonly end: number;
  /** The length of the whole packet, from its IP header on. */
  readonly length: number;
  readonly isOutgoing: boolean;
  readonly wallMs: number;
}

/** A packet socket for all interfaces, which is read without system calls (packet_mmap.rst of Linux). */
export interface PacketRing {
  /**
   * Attaches a classic BPF program.
   * @returns a description of the failure, or undefined on success
   */
  setFilter(program: Uint8Array): string | undefined;
  /**
   * Whether to capture outgoing packets. The kernel clones each before it runs the filter, so they cost more than
   * incoming ones.
   */
  setOutgoing(isWanted: boolean): void;
  /**
   * Reads the waiting frames. `lost` is the number of packets that the kernel has dropped because the ring was full.
   */
  read(onFrame: (frame: Frame) => void): { readonly frames: number; readonly lost: number };
  /** The ring must not be used afterwards. */
  close(): void;
}

export const frameBytes = 256;
const frameCount = 8192;
/** The size of a block of the ring. It must be a multiple of the page size, and 64 KiB is the largest page size. */
const blockBytes = 65_536;
const ringBytes = frameBytes * frameCount;

/** Opens a ring that receives nothing until it has a filter. @returns the ring, or a text that says what has failed */
export function openPacketRing(libc: Libc): PacketRing | string {
  const describeFailure = (operation: string): string => `${operation}: ${formatErrno(libc.errno())}`;
  const fd = libc.socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
  if (fd < 0) return describeFailure('socket AF_PACKET');
  const set = (option: number, ...values: number[]): boolean =>
    libc.setsockopt(fd, uapi.SOL_PACKET, option, toBytes(values), 4 * values.length) === 0;
  const address = new DataView(new ArrayBuffer(20));
  address.setUint16(0, AF_PACKET, isLittleEndianHost);
  address.setUint16(2, uapi.ETH_P_ALL);
  const isSetUp =
    set(uapi.PACKET_VERSION, uapi.TPACKET_V2) &&
    set(uapi.PACKET_RX_RING, blockBytes, ringBytes / blockBytes, frameBytes, frameCount) &&
    libc.attachFilter(fd, assemble(drop)) === 0 &&
    libc.bind(fd, new Uint8Array(address.buffer), address.byteLength) === 0;
  const mapping = isSetUp ? libc.mapShared(fd, ringBytes) : undefined;
  if (mapping === undefined) {
    const problem = describeFailure('packet ring');
    libc.close(fd);
    return problem;
  }
  const readFrames = makeFrameReader(mapping.memory);
  return {
    setFilter: (program) =>
      libc.attachFilter(fd, program) === 0 ? undefined : describeFailure('SO_ATTACH_FILTER'),
    setOutgoing: (isWanted) => void set(uapi.PACKET_IGNORE_OUTGOING, Number(!isWanted)),
    read: (onFrame) => {
      const frames = readFrames(onFrame);
      // struct tpacket_stats
      const stats = new Uint32Array(2);
      if (frames === frameCount)
        libc.getsockopt(
          fd,
          uapi.SOL_PACKET,
          uapi.PACKET_STATISTICS,
          new Uint8Array(stats.buffer),
          toBytes([8]),
        );
      return { frames, lost: stats[1] ?? 0 };
    },
    close: () => {
      mapping.unmap();
      libc.close(fd);
    },
  };
}

function toBytes(values: readonly number[]): Uint8Array {
  return new Uint8Array(Uint32Array.from(values).buffer);
}

/** Each frame begins with a struct tpacket2_hdr and a struct sockaddr_ll. */
function makeFrameReader(memory: ArrayBuffer): (onFrame: (frame: Frame) => void) => number {
  const [bytes, words, view] = [Buffer.from(memory), new Int32Array(memory), new DataView(memory)];
  let at = 0;
  const u16 = (offset: number): number => view.getUint16(at + offset, isLittleEndianHost);
  const u32 = (offset: number): number => view.getUint32(at + offset, isLittleEndianHost);
  return (onFrame) => {
    let count = 0;
    for (; count < frameCount && (Atomics.load(words, at / 4) & uapi.TP_STATUS_USER) !== 0; count++) {
      const linkOffset = at + u16(12);
      const networkOffset = at + u16(14);
      onFrame({
        bytes,
        linkOffset,
        networkOffset,
        end: linkOffset + u32(8),
        length: u32(4) - (networkOffset - linkOffset),
        isOutgoing: bytes[at + 42] === uapi.PACKET_OUTGOING,
        wallMs: u32(16) * 1000 + u32(20) / 1e6,
      });
      Atomics.store(words, at / 4, uapi.TP_STATUS_KERNEL);
      at = (at + frameBytes) % ringBytes;
    }
    return count;
  };
}

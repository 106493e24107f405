import koffi from 'koffi';
import { inNetns, loadLibc } from '#netlink';
import type { LabHost } from '../../test/lab/host.ts';
import { encodeSocketAddress } from '../../test/lab/sockets.ts';
import type { Connection } from './application.ts';

const libc = loadLibc();
const library = koffi.load('libc.so.6');
const listen = library.func('int listen(int, int)');
const accept = library.func('int accept(int, void *, void *)');

const [AF_INET, SOCK_STREAM, SOCK_NONBLOCK] = [2, 1, 0o4000];
const [SOL_SOCKET, SO_LINGER, SO_RCVTIMEO] = [1, 13, 20];

/** The address of a pod. Each application has a network of its own. */
export const podAddress = (application: number, pod: number): string => `10.8.${application}.${pod + 1}`;

/**
 * Both ends of TCP connections, without the event loop, so that the model knows at once which pod the kernel has
 * chosen. The connections carry no data.
 */
export class Wire {
  readonly #client: LabHost;
  readonly #listener: number;
  readonly #opened = new Map<string, number>();

  constructor(client: LabHost, worker: LabHost) {
    this.#client = client;
    this.#listener = inNetns(libc, worker.netnsPath, () => libc.socket(AF_INET, SOCK_STREAM, 0));
    const patience = new Uint8Array(BigInt64Array.of(0n, 20_000n).buffer);
    libc.setsockopt(this.#listener, SOL_SOCKET, SO_RCVTIMEO, patience, patience.length);
    libc.bind(this.#listener, encodeSocketAddress('0.0.0.0', 80), 16);
    listen(this.#listener, 16);
  }

  /** `connect` may be called only from within `work`. */
  asClient(work: () => void): void {
    inNetns(libc, this.#client.netnsPath, work);
  }

  connect(from: string, to: string): Connection | undefined {
    // A reused port would replace a closed connection that the kernel still counts.
    const opened = this.#opened.get(from) ?? 0;
    this.#opened.set(from, opened + 1);
    const near = libc.socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    libc.bind(near, encodeSocketAddress(from, 1024 + (opened % 64_000)), 16);
    libc.connect(near, encodeSocketAddress(to, 80), 16);
    const far = accept(this.#listener, null, null) as number;
    if (far < 0) return void libc.close(near);
    const address = Buffer.alloc(16);
    libc.getsockname(far, address, Uint8Array.of(16, 0, 0, 0));
    return {
      pod: address.readUInt8(7) - 1,
      close(isReset) {
        if (isReset)
          libc.setsockopt(far, SOL_SOCKET, SO_LINGER, new Uint8Array(Int32Array.of(1, 0).buffer), 8);
        libc.close(far);
        libc.close(near);
      },
    };
  }

  close(): void {
    libc.close(this.#listener);
  }
}

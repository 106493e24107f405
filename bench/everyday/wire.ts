import koffi from 'koffi';
import { inNetns, loadLibc } from '#netlink';
import type { LabHost } from '../../test/lab/host.ts';
import { encodeSocketAddress } from '../../test/lab/sockets.ts';
import type { Connection, Handshake } from './application.ts';
import type { Pod } from './pod.ts';

const libc = loadLibc();
const library = koffi.load('libc.so.6');
const listen = library.func('int listen(int, int)');
const accept = library.func('int accept(int, void *, void *)');
const epoll = {
  create: library.func('int epoll_create1(int)'),
  control: library.func('int epoll_ctl(int, int, int, void *)'),
  wait: library.func('int epoll_wait(int, void *, int, int)'),
};

const [AF_INET, SOCK_STREAM, SOCK_NONBLOCK, SOCK_CLOEXEC] = [2, 1, 0o4000, 0o2000000];
const [SOL_SOCKET, SO_REUSEADDR, SO_ERROR, SO_LINGER] = [1, 2, 4, 13];
const [IPPROTO_IP, IP_MINTTL, EPOLL_CTL_ADD, EPOLLIN] = [0, 21, 1, 1];
const [IPPROTO_TCP, TCP_MAXSEG, TCP_SAVE_SYN, TCP_SAVED_SYN] = [6, 2, 27, 28];
/** SNAT changes a client's port, so the MSS in its SYN identifies it. That of a director's probe is 1460. */
const tags = { first: 200, count: 1200, offsetInSyn: 42 };
/** Under load, the kernel leaves packets to a thread of its own. */
const patienceMs = 20;

/** The address of a pod. Each application has a network of its own. */
export const podAddress = (application: number, pod: number): string => `10.8.${application}.${pod + 1}`;

const toBytes = (...values: number[]): Uint8Array => new Uint8Array(Int32Array.from(values).buffer);
const openSocket = (): number => libc.socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

function setOption(socket: number, level: number, option: number, ...values: number[]): void {
  libc.setsockopt(socket, level, option, toBytes(...values), 4 * values.length);
}

/**
 * Both ends of the TCP connections of one application, without the event loop, so that the model knows at once which
 * pod the kernel has chosen. The connections carry no data.
 */
export class Wire {
  readonly #application: number;
  readonly #worker: LabHost;
  readonly #ends: { readonly from: string; readonly to: string };
  readonly #epoll = epoll.create(SOCK_CLOEXEC) as number;
  readonly #listeners = new Map<number, number>();
  readonly #answers = new Map<number, Pod['answerToSyn']>();
  /** By their tags. */
  readonly #waiting = new Map<number, { readonly near: number; outcome: Handshake['outcome'] }>();
  #opened = 0;

  constructor(application: number, worker: LabHost, ends: { readonly from: string; readonly to: string }) {
    this.#application = application;
    this.#worker = worker;
    this.#ends = ends;
  }

  /** Makes the port of each pod accept, refuse or drop new connections. */
  follow(pods: readonly Pod[]): void {
    for (const { index, answerToSyn } of pods) {
      if (this.#answers.get(index) === answerToSyn) continue;
      this.#answers.set(index, answerToSyn);
      const listener = this.#listeners.getOrInsertComputed(index, () => this.#listen(index));
      // No forwarded packet has the highest TTL.
      setOption(listener, IPPROTO_IP, IP_MINTTL, answerToSyn === 'None' ? 255 : 0);
      if (answerToSyn === 'Reset' && this.#listeners.delete(index)) libc.close(listener);
    }
  }

  /** Call it in the client's network namespace. */
  connect(): Handshake {
    let tag = tags.first + (this.#opened % tags.count);
    while (this.#waiting.has(tag)) tag++;
    const near = openSocket();
    setOption(near, IPPROTO_TCP, TCP_MAXSEG, tag);
    // A reused port would replace a closed connection that the kernel still counts.
    const port = 1024 + (this.#opened++ % 64_000);
    libc.bind(near, encodeSocketAddress(this.#ends.from, port), 16);
    libc.connect(near, encodeSocketAddress(this.#ends.to, 80), 16);
    const handshake = {
      near,
      outcome: undefined,
      giveUp: () => {
        if (this.#waiting.delete(tag)) libc.close(near);
      },
    };
    this.#waiting.set(tag, handshake);
    const waitMs = this.#answers.values().every((answer) => answer === 'Accept') ? patienceMs : 0;
    while (this.#waiting.has(tag) && this.#acceptOne(waitMs));
    if (this.#waiting.has(tag)) this.#noteRefusal(tag);
    return handshake;
  }

  /** Completes the handshakes whose answers have come late. */
  collect(): void {
    if (this.#waiting.size === 0) return;
    while (this.#acceptOne(0));
    for (const tag of this.#waiting.keys()) this.#noteRefusal(tag);
  }

  close(): void {
    for (const descriptor of [...this.#listeners.values(), this.#epoll]) libc.close(descriptor);
  }

  #listen(pod: number): number {
    const listener = inNetns(libc, this.#worker.netnsPath, openSocket);
    setOption(listener, SOL_SOCKET, SO_REUSEADDR, 1);
    setOption(listener, IPPROTO_TCP, TCP_SAVE_SYN, 1);
    if (libc.bind(listener, encodeSocketAddress(podAddress(this.#application, pod), 80), 16) < 0)
      throw new Error(`Pod ${pod} cannot listen: errno ${libc.errno()}.`);
    listen(listener, 128);
    epoll.control(this.#epoll, EPOLL_CTL_ADD, listener, toBytes(EPOLLIN, listener, pod));
    return listener;
  }

  /** @returns false if no pod has a new connection */
  #acceptOne(waitMs: number): boolean {
    const event = new Int32Array(3);
    if (epoll.wait(this.#epoll, event, 1, waitMs) !== 1) return false;
    const [, listener, pod = 0] = event;
    const far = accept(listener, null, null) as number;
    if (far < 0) throw new Error(`Pod ${pod} cannot accept: errno ${koffi.errno()}.`);
    const syn = Buffer.alloc(120);
    libc.getsockopt(far, IPPROTO_TCP, TCP_SAVED_SYN, syn, toBytes(syn.length));
    const tag = syn.readUInt16BE(tags.offsetInSyn);
    const handshake = this.#waiting.get(tag);
    // Otherwise it is a director's probe, or its client has given up.
    if (handshake === undefined) libc.close(far);
    else handshake.outcome = toConnection(pod, handshake.near, far);
    this.#waiting.delete(tag);
    return true;
  }

  #noteRefusal(tag: number): void {
    const [handshake, error] = [this.#waiting.get(tag), toBytes(0)];
    if (handshake === undefined) return;
    libc.getsockopt(handshake.near, SOL_SOCKET, SO_ERROR, error, toBytes(4));
    if (error[0] === 0) return;
    handshake.outcome = 'Refused';
    this.#waiting.delete(tag);
    libc.close(handshake.near);
  }
}

function toConnection(pod: number, near: number, far: number): Connection {
  return {
    pod,
    close(isReset) {
      if (isReset) setOption(far, SOL_SOCKET, SO_LINGER, 1, 0);
      libc.close(far);
      libc.close(near);
    },
  };
}

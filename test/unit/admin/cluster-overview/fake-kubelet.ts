/** The part of a kubelet that serves `exec` and logs, behind a real API server. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { makeCertificate } from '../../lib/kube/certificates.ts';

export interface Exec {
  readonly namespace: string;
  readonly pod: string;
  readonly command: readonly string[];
  readonly isOpen: boolean;
  print(text: string): void;
  /** @param failure the standard error of a program that fails */
  exit(failure?: string): void;
}

/** A whole, unmasked frame of RFC 6455, below 64 KiB. */
function frame(opcode: number, payload: Buffer): Buffer {
  const { length } = payload;
  return Buffer.concat([
    Buffer.from([0x80 | opcode, ...(length < 126 ? [length] : [126, length >> 8, length & 255])]),
    payload,
  ]);
}

export async function startKubelet(
  onExec: (exec: Exec) => void,
  log = '',
): Promise<{ readonly port: number; close(): void }> {
  const sockets = new Set<Duplex>();
  const { cert, key } = makeCertificate('kubelet');
  const server = createServer({ cert, key }, (_, response) => response.end(log)).on(
    'upgrade',
    ({ url = '', headers }, socket) => {
      const { pathname, searchParams } = new URL(url, 'https://kubelet');
      const [namespace = '', pod = ''] = pathname.split('/').slice(2);
      const accept = createHash('sha1').update(
        `${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`,
      );
      sockets.add(socket);
      socket.on('error', () => socket.destroy()).on('end', () => socket.destroy());
      // The client sends nothing but its closing frame.
      socket.on('data', () => socket.end());
      socket.write(
        'HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
          `Sec-WebSocket-Accept: ${accept.digest('base64')}\r\nSec-WebSocket-Protocol: v4.channel.k8s.io\r\n\r\n`,
      );
      const send = (channel: number, text: string): void =>
        void socket.write(frame(2, Buffer.from(String.fromCharCode(channel) + text)));
      onExec({
        namespace,
        pod,
        command: searchParams.getAll('command'),
        get isOpen() {
          return socket.writable;
        },
        print: (text) => send(1, text),
        exit: (failure) => {
          if (failure !== undefined) send(2, failure);
          send(3, JSON.stringify({ status: failure === undefined ? 'Success' : 'Failure' }));
          socket.end(frame(8, Buffer.from([0x03, 0xe8])));
        },
      });
    },
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    close: () => {
      for (const socket of sockets) socket.destroy();
      server.close();
    },
  };
}

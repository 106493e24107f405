/** Each kind of route that holds a client's connection, to one server that a test plays. A healthy host is beside them. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import http2 from 'node:http2';
import https from 'node:https';
import net from 'node:net';
import type { TestContext } from 'node:test';
import tls from 'node:tls';
import { makeCertificate } from '#http-server';
import { sendCommand } from '../../src/l7/switch/haproxy/command-socket.ts';
import { toParsed } from '../support/parsed.ts';
import { ingress, ingressBasics, pathTo, ruleFor } from '../unit/l7/switch/ingress-objects.ts';
import { SwitchRig, echo, serverRef } from './switch-rig.ts';

export const certificate = makeCertificate('switch', Date.now(), Buffer.alloc(8, 1));
const certificateRefs = [{ name: 'switch' }];
const ofGateway = (kind: string, name: string, spec: object) => ({
  apiVersion: 'gateway.networking.k8s.io/v1',
  kind,
  metadata: { name },
  spec,
});
const routeTo = (kind: string, host: string, server = 1, rule = {}) =>
  ofGateway(kind, host, {
    parentRefs: [{ name: 'web' }],
    hostnames: [host],
    rules: [{ backendRefs: [serverRef(server)], ...rule }],
  });
const objects = [
  ingressBasics[0],
  {
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'kubernetes.io/tls',
    metadata: { name: 'switch' },
    stringData: { 'tls.crt': certificate.cert, 'tls.key': certificate.key },
  },
  ofGateway('Gateway', 'web', {
    listeners: [
      { name: 'http', port: 80, protocol: 'HTTP' },
      { name: 'https', port: 443, protocol: 'HTTPS', tls: { certificateRefs } },
      { name: 'passed', port: 443, protocol: 'TLS', hostname: 'passed.org', tls: { mode: 'Passthrough' } },
      {
        name: 'ended',
        port: 443,
        protocol: 'TLS',
        hostname: 'ended.org',
        tls: { mode: 'Terminate', certificateRefs },
      },
    ],
  }),
  ingress(
    'passed',
    { rules: [ruleFor('ingress.org', pathTo('/', 'server-1'))] },
    { nginx: { 'ssl-passthrough': 'true' } },
  ),
  routeTo('TLSRoute', 'passed.org'),
  routeTo('TLSRoute', 'ended.org'),
  routeTo('HTTPRoute', 'pages.org', 1, { timeouts: { backendRequest: '1h' } }),
  routeTo('GRPCRoute', 'calls.org'),
  routeTo('HTTPRoute', 'www.example.org', 2),
].map(toParsed);

const key = 'MDEyMzQ1Njc4OWFiY2RlZg==';
const upgrade = 'Connection: upgrade\r\nUpgrade: websocket\r\n';
const handshake = `GET / HTTP/1.1\r\nHost: pages.org\r\n${upgrade}Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${key}\r\n\r\n`;

/** Accepts a WebSocket, and then neither responds nor closes. */
export function hang(socket: net.Socket): void {
  socket.once('data', (bytes) => {
    const [, sent] = /sec-websocket-key: (\S+)/i.exec(String(bytes)) ?? [];
    const accept = createHash('sha1').update(`${sent}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`).digest('base64');
    if (sent) socket.write(`HTTP/1.1 101 OK\r\n${upgrade}Sec-WebSocket-Accept: ${accept}\r\n\r\n`);
  });
}

type Client = (connect: (servername?: string) => net.Socket) => net.Socket;

const writes =
  (text: string, servername?: string): Client =>
  (connect) => {
    const socket = connect(servername);
    socket.write(text);
    return socket.resume();
  };
const calls =
  (host: string): Client =>
  (connect) => {
    const socket = connect();
    const session = http2.connect(`http://${host}`, { createConnection: () => socket }).on('error', () => {});
    session
      .request({ 'content-type': 'application/grpc' })
      .on('error', () => {})
      .on('response', () => session.destroy());
    return socket;
  };

/** Each waits for ever, unless it is refused. */
export const clients = {
  'ssl-passthrough': writes('hello', 'ingress.org'),
  'a passed TLSRoute': writes('hello', 'passed.org'),
  'a terminated TLSRoute': writes('hello', 'ended.org'),
  WebSockets: writes(handshake),
  'WebSockets beside a TLS listener': writes(handshake, 'pages.org'),
  'HTTP/1 beside a TLS listener': writes(
    'POST / HTTP/1.1\r\nHost: pages.org\r\nConnection: close\r\n\r\n',
    'pages.org',
  ),
  'HTTP/2 with one request each': calls('pages.org'),
  'gRPC with one call each': calls('calls.org'),
};

export async function startSite(test: TestContext, serve = hang) {
  const sockets: net.Socket[] = [];
  const keep = (socket: net.Socket) => {
    sockets.push(socket);
    return socket.on('error', () => {});
  };
  const played = net.createServer({ allowHalfOpen: true }, (socket) => serve(keep(socket)));
  const rig = await SwitchRig.start(2, (server) => (server === 1 ? played : echo(server)));
  test.after(() => {
    for (const socket of sockets) socket.destroy();
    return rig.stop();
  });
  await rig.apply(objects);
  const byTls = {
    host: '127.0.0.1',
    port: rig.tlsPort,
    rejectUnauthorized: false,
    secureContext: tls.createSecureContext(),
  };
  return {
    rig,
    connect: (servername?: string): net.Socket => {
      const localAddress = `127.0.0.${2 + (sockets.length % 13)}`;
      return keep(
        servername
          ? tls.connect({ ...byTls, servername, localAddress })
          : net.connect({ host: byTls.host, port: rig.port, localAddress }),
      );
    },
    /** The connections and requests that have reached a server, and are open. */
    countHeld: async (): Promise<number> => {
      const rows = (await sendCommand(rig.socket, 'show stat -1 4 -1'))
        .split('\n')
        .map((line) => line.split(','));
      return rows.reduce((sum, row) => sum + (row[1] === 's1' ? Number(row[4]) : 0), 0);
    },
    /** Returns the statuses of the healthy host by HTTP and HTTPS. */
    askNeighbour: async (): Promise<readonly number[]> => {
      const [response] = await once(
        https.get({ ...byTls, agent: false, headers: { host: 'www.example.org' } }),
        'response',
      );
      return [(await rig.ask({ path: '/' })).status, response.resume().statusCode];
    },
  };
}

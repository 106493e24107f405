import { once } from 'node:events';
import { createRequire } from 'node:module';
import net, { type Socket } from 'node:net';
import { unescape } from 'node:querystring';
import { duplexPair, type Duplex } from 'node:stream';
import tls from 'node:tls';
import type * as Socks from 'socks';

const defaultPorts: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443, 'socks5:': 1080 };

/**
 * Opens a TCP connection to a server through a proxy. Data that is written to the connection waits until the proxy has
 * set up the tunnel.
 * @param ca the cluster's CA certificate. As in kubectl, it is trusted for an HTTPS proxy too, beside the usual
 * authorities.
 */
export function openTunnel(proxy: URL, server: URL, ca: string | undefined, timeoutMs: number): Duplex {
  const address = hostAndPortOf(proxy);
  const socket =
    proxy.protocol === 'https:'
      ? tls.connect({
          ...address,
          ...(net.isIP(address.host) === 0 && { servername: address.host }),
          ca: [...tls.getCACertificates(), ...(ca === undefined ? [] : [ca])],
        })
      : net.connect(address);
  socket.setTimeout(timeoutMs, () => socket.destroy(new Error('it does not respond')));
  const login = { userId: unescape(proxy.username), password: unescape(proxy.password) };
  const [callerSide, proxySide] = duplexPair();
  const fail = (cause: Error) =>
    callerSide.destroy(new Error(`the proxy ${proxy.host} failed: ${cause.message}`, { cause }));
  (proxy.protocol === 'socks5:' ? socksHandshake : httpHandshake)(socket, hostAndPortOf(server), login)
    .then(() => proxySide.pipe(socket.setTimeout(0).setNoDelay().on('error', fail)).pipe(proxySide))
    .catch(fail);
  return callerSide.on('close', () => socket.destroy());
}

type Handshake = (
  socket: Socket,
  server: { host: string; port: number },
  login: { userId: string; password: string },
) => Promise<void>;

/** RFC 9110, 9.3.6. */
const httpHandshake: Handshake = async (socket, { host, port }, { userId, password }) => {
  const target = `${host.includes(':') ? `[${host}]` : host}:${port}`;
  const basic = Buffer.from(`${userId}:${password}`).toString('base64');
  const authorization = userId === '' ? '' : `Proxy-Authorization: Basic ${basic}\r\n`;
  socket.write(`CONNECT ${target} HTTP/1.1\r\nHost: ${target}\r\n${authorization}\r\n`);
  const status = /^HTTP\/\S+ (\d{3})/.exec(await readHeaders(socket))?.[1];
  if (status !== '200')
    throw new Error(`it responds to CONNECT ${target} with the status ${status ?? 'unknown'}`);
};

async function readHeaders(socket: Socket): Promise<string> {
  let reply = '';
  for await (const chunk of socket.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    reply += chunk.toString('latin1');
    if (reply.includes('\r\n\r\n')) return reply;
    if (reply.length > 65_536) break;
  }
  throw new Error('its response is incomplete');
}

const socksHandshake: Handshake = async (socket, destination, login) => {
  await once(socket, 'connect');
  const proxy = {
    type: 5,
    host: socket.remoteAddress ?? '',
    port: socket.remotePort ?? 0,
    ...login,
  } as const;
  await loadSocks()
    .SocksClient.createConnection({ command: 'connect', existing_socket: socket, proxy, destination })
    // The library's error carries the password, so only its message goes on.
    .catch(({ message }: Error) => Promise.reject(new Error(message)));
};

/** Few users have a SOCKS proxy, so the others do not load the package. */
function loadSocks(): typeof Socks {
  return createRequire(import.meta.url)('socks') as typeof Socks;
}

export function hostAndPortOf({ hostname, port, protocol }: URL): { host: string; port: number } {
  return {
    host: hostname.replace(/^\[(.*)\]$/, '$1'),
    port: Number(port === '' ? defaultPorts[protocol] : port),
  };
}

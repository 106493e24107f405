import net, { type Socket } from 'node:net';
import { unescape } from 'node:querystring';
import tls from 'node:tls';
import { ipToBytes, tryParseIpAddress } from '#base';

const defaultPorts: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443, 'socks5:': 1080 };

/**
 * Opens a TCP connection to a server through a proxy. undici's ProxyAgent fails with IP addresses over HTTPS and SOCKS5.
 * @param ca trusted for an HTTPS proxy beside the usual authorities, because kubectl uses that of the cluster
 */
export async function openTunnel(
  proxy: URL,
  server: URL,
  ca: string | undefined,
  timeoutMs: number,
): Promise<Socket> {
  const address = addressOf(proxy);
  const socket =
    proxy.protocol === 'https:'
      ? tls.connect({
          ...address,
          ...(net.isIP(address.host) === 0 && { servername: address.host }),
          ca: [...tls.getCACertificates(), ...(ca === undefined ? [] : [ca])],
        })
      : net.connect(address);
  socket.setTimeout(timeoutMs, () => socket.destroy(new Error('it does not respond')));
  const exchange: Exchange = async (request, isComplete) => {
    socket.write(request);
    let reply = Buffer.alloc(0);
    for await (const chunk of socket.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      reply = Buffer.concat([reply, chunk]);
      if (isComplete(reply)) return reply;
      if (reply.length > 65_536) break;
    }
    throw new Error('its response is incomplete');
  };
  const login = [proxy.username, proxy.password].map((text) => Buffer.from(unescape(text)));
  try {
    await (proxy.protocol === 'socks5:' ? askSocks : askHttp)(exchange, addressOf(server), login);
    return socket.setTimeout(0);
  } catch (cause) {
    socket.destroy();
    throw new Error(`the proxy ${proxy.host} failed: ${(cause as Error).message}`, { cause });
  }
}

type Exchange = (request: Buffer | string, isComplete: (reply: Buffer) => boolean) => Promise<Buffer>;
type Handshake = (
  exchange: Exchange,
  server: { host: string; port: number },
  login: readonly Buffer[],
) => Promise<void>;

/** RFC 9110, 9.3.6. */
const askHttp: Handshake = async (exchange, { host, port }, login) => {
  const target = `${host.includes(':') ? `[${host}]` : host}:${port}`;
  const basic = Buffer.from(login.join(':')).toString('base64');
  const authorization = login[0]?.length === 0 ? '' : `Proxy-Authorization: Basic ${basic}\r\n`;
  const request = `CONNECT ${target} HTTP/1.1\r\nHost: ${target}\r\n${authorization}\r\n`;
  const reply = await exchange(request, (bytes) => bytes.includes('\r\n\r\n'));
  const status = /^HTTP\/\S+ (\d{3})/.exec(reply.toString('latin1'))?.[1];
  if (status !== '200')
    throw new Error(`it responds to CONNECT ${target} with the status ${status ?? 'unknown'}`);
};

/** RFC 1928, and RFC 1929 for the login. */
const askSocks: Handshake = async (exchange, { host, port }, login) => {
  const ask = (...parts: readonly Iterable<number>[]) => Buffer.from(parts.flatMap((part) => [...part]));
  const counted = (bytes: Buffer): Buffer => ask([bytes.length], bytes);
  const hasTwoBytes = ({ length }: Buffer): boolean => length >= 2;
  const [, method] = await exchange(ask([5], login[0]?.length === 0 ? [1, 0] : [2, 0, 2]), hasTwoBytes);
  const [, failure] =
    method === 2 ? await exchange(ask([1], ...login.map(counted)), hasTwoBytes) : [0, method];
  if (failure !== 0) throw new Error('it rejects the login');
  const ip = tryParseIpAddress(host);
  const target =
    ip === undefined
      ? ask([3], counted(Buffer.from(host)))
      : ask([host.includes(':') ? 4 : 1], ipToBytes(ip));
  // The reply ends with an address of the type in its fourth byte, and a port.
  const lengthOf = ([, , , type, count = 0]: Buffer): number =>
    type === 1 ? 10 : type === 4 ? 22 : 7 + count;
  const [, code] = await exchange(
    ask([5, 1, 0], target, [port >> 8, port & 0xff]),
    (reply) => reply.length >= lengthOf(reply),
  );
  if (code !== 0) throw new Error(`it cannot reach ${host} (SOCKS reply ${code})`);
};

function addressOf({ hostname, port, protocol }: URL): { host: string; port: number } {
  return {
    host: hostname.replace(/^\[(.*)\]$/, '$1'),
    port: Number(port === '' ? defaultPorts[protocol] : port),
  };
}

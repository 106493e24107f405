import net from 'node:net';
import type { Duplex } from 'node:stream';
import tls from 'node:tls';
import type { Credentials } from './credentials.ts';
import { hostAndPortOf, openTunnel } from './proxy-tunnel.ts';

const connectTimeoutMs = 10_000;
/** TCP probes a silent connection after this time. */
export const keepAliveDelayMs = 60_000;

/**
 * Returns a function that connects to the API server. That function returns the socket at once, without waiting for the
 * connection, so that a connection pool can count what it opens.
 */
export function createConnector({ server, proxy, tls: tlsSettings }: Credentials): () => Duplex {
  const { ca, cert, key, isUnverified, serverName } = tlsSettings;
  const url = new URL(server);
  const address = hostAndPortOf(url);
  const secureContext = tls.createSecureContext({ ca, cert, key });
  // As in kubectl, an empty server name counts as unset, and an IPv6 address may be in brackets.
  const name = serverName?.replace(/^\[(.*)\]$/, '$1') || address.host;
  return () => {
    const tunnel = proxy === undefined ? undefined : openTunnel(new URL(proxy), url, ca, connectTimeoutMs);
    const isPlain = url.protocol === 'http:';
    if (isPlain && tunnel !== undefined) return tunnel;
    const socket = isPlain
      ? net.connect(address)
      : tls.connect({
          ...address,
          socket: tunnel,
          secureContext,
          // SNI cannot carry an address (RFC 6066), but the certificate must still be valid for it.
          servername: net.isIP(name) === 0 ? name : '',
          checkServerIdentity: (_, certificate) => tls.checkServerIdentity(name, certificate),
          rejectUnauthorized: !isUnverified,
        });
    const timer = setTimeout(
      () => socket.destroy(new Error(`no connection in ${connectTimeoutMs} ms`)),
      connectTimeoutMs,
    );
    for (const event of [isPlain ? 'connect' : 'secureConnect', 'close'])
      socket.once(event, () => clearTimeout(timer));
    // A pool would hand out a connection that is only half closed.
    socket.once('end', () => socket.destroy());
    return socket.setNoDelay().setKeepAlive(true, keepAliveDelayMs);
  };
}

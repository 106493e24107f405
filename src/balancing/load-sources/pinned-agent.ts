import { Agent } from 'node:https';
import type { Duplex } from 'node:stream';
import { connect, type ConnectionOptions } from 'node:tls';

type Connected = (error: Error | null, stream: Duplex) => void;

/**
 * Creates an agent for a server that is identified by a pinned certificate instead of a CA. Nothing is sent, above all
 * no token, until the certificate has been compared.
 *
 * @param certificateSHA256 the SHA-256 of the certificate in DER, in hexadecimal
 */
export function pinnedAgent(certificateSHA256: string): Agent {
  return new PinnedAgent(certificateSHA256.toLowerCase());
}

class PinnedAgent extends Agent {
  readonly #expected: string;
  readonly #handshakes = new Set<Duplex>();

  constructor(expected: string) {
    // Session caching is off, because a resumed session presents no certificate.
    super({ keepAlive: true, maxSockets: 2, maxFreeSockets: 1, maxCachedSessions: 0 });
    this.#expected = expected;
  }

  /** Also destroys the sockets that are still in their handshake, which the base class does not know yet. */
  override destroy(): void {
    super.destroy();
    for (const socket of this.#handshakes) socket.destroy(new Error('the agent has been destroyed'));
  }

  override createConnection(options: ConnectionOptions, callback?: Connected): null {
    const socket = connect({ ...options, rejectUnauthorized: false, ALPNProtocols: ['http/1.1'] });
    const fail = (error: Error): void => callback?.(error, socket);
    this.#handshakes.add(socket);
    socket.once('error', fail).once('close', () => this.#handshakes.delete(socket));
    socket.once('secureConnect', () => {
      this.#handshakes.delete(socket.off('error', fail));
      const fingerprint = socket.getPeerX509Certificate()?.fingerprint256.replaceAll(':', '').toLowerCase();
      if (fingerprint === this.#expected) callback?.(null, socket);
      else {
        socket.destroy();
        fail(new Error('its certificate differs from the one in its Director object'));
      }
    });
    return null;
  }
}

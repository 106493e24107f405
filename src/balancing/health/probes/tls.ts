import { X509Certificate, createHash } from 'node:crypto';
import { isIP } from 'node:net';
import {
  checkServerIdentity,
  connect,
  createSecureContext,
  type SecureContext,
  type TLSSocket,
} from 'node:tls';
import { outcomeOfError } from './network-error.ts';
import { failed, type ProbeOutcome } from '../policy/outcome.ts';
import { tlsReferences, type Target, type TlsSettings } from '../probe-spec.ts';
import { WeakValueCache } from './shared-values.ts';
import type { ProbeConnection } from './stream-attempt.ts';

/** TLS settings with certificates and key already read. */
export interface PreparedTls {
  readonly settings: TlsSettings;
  readonly context: SecureContext;
  readonly protocols: string[];
}

/**
 * Parses the CA certificates, client certificate and key, once for all probes of a check.
 * @param protocols the ALPN protocols
 * @returns undefined if one of them is missing or cannot be read
 */
export function prepareTls(settings: TlsSettings, protocols: string[]): PreparedTls | undefined {
  // `fetched` holds the contents of the Secret and ConfigMap that the settings refer to, once they have been read.
  if (tlsReferences(settings) !== undefined && settings.fetched === undefined) return undefined;
  try {
    return { settings, context: contextOf(settings), protocols };
  } catch {
    return undefined;
  }
}

/**
 * A context takes 25 KB and half a millisecond to create. Thousands of targets usually have the same CA certificates
 * and client certificate, so they share one.
 */
const contexts = new WeakValueCache<SecureContext>();

/** @throws if a certificate or key cannot be read */
function contextOf({ caBundle, fetched, minVersion }: TlsSettings): SecureContext {
  const ca = fetched?.caBundle ?? caBundle;
  const { certificate: cert, key } = fetched?.clientCertificate ?? {};
  const parts = JSON.stringify([ca ?? '', cert ?? '', key ?? '', minVersion]);
  const digest = createHash('sha256').update(parts).digest('base64');
  return contexts.get(digest, () => createSecureContext({ ca, cert, key, minVersion }));
}

/** Explains why CA certificates are unusable, without quoting them, or returns undefined if they are valid. */
export function validateCaCertificates(pem: string): string | undefined {
  try {
    new X509Certificate(pem);
    createSecureContext({ ca: pem });
    return undefined;
  } catch {
    return 'holds no certificates in PEM';
  }
}

/**
 * Explains why a certificate and its key are unusable, without quoting them, or returns undefined if they are valid.
 */
export function validateKeyPair(certificate: string, key: string): string | undefined {
  try {
    new X509Certificate(certificate);
  } catch {
    return 'holds no certificate in PEM';
  }
  // createSecureContext accepts an empty key, and the probe would then present no certificate.
  if (key.trim() === '') return 'holds no key';
  try {
    createSecureContext({ cert: certificate, key });
    return undefined;
  } catch {
    return 'holds a key that cannot be read without a passphrase, or that is not the one of its certificate';
  }
}

export interface SecureConnection {
  readonly socket: TLSSocket;
  /** When the server's certificate expires, in wall-clock time. */
  readonly certificateEndsMs: number | undefined;
}

/** Starts TLS on a connection, verifies the server, then calls `onSecure`. */
export function startTls(
  connection: ProbeConnection,
  target: Target,
  tls: PreparedTls,
  onSecure: (secure: SecureConnection) => void,
): void {
  const { settings, context, protocols } = tls;
  const name = settings.serverName ?? target.ip;
  const socket = connect({
    socket: connection.socket,
    secureContext: context,
    rejectUnauthorized: !settings.insecureSkipVerify,
    // SNI cannot carry an address (RFC 6066), but the certificate must still be valid for it.
    servername: isIP(name) === 0 ? name : '',
    host: target.ip,
    checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
    ALPNProtocols: protocols,
  });
  connection.onEnd(() => {
    socket.removeAllListeners();
    socket.on('error', () => {});
    socket.destroy();
  });
  socket.on('error', (error) => connection.finish(tlsOutcome(error)));
  socket.once('close', () => connection.finish(failed('ClosedEarly')));
  socket.once('secureConnect', () => {
    const ends = socket.getPeerX509Certificate()?.validTo;
    const endsMs = ends === undefined ? Number.NaN : Date.parse(ends);
    onSecure({ socket, certificateEndsMs: Number.isNaN(endsMs) ? undefined : endsMs });
  });
}

/** During a handshake, an error without a reason of its own means that the handshake failed. */
function tlsOutcome(error: Error): ProbeOutcome {
  const outcome = outcomeOfError(error);
  return outcome.kind === 'failed' && outcome.reason === 'ConnectFailed' ? failed('TlsFailed') : outcome;
}

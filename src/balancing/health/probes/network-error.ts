import { failed, voidOutcome, type ProbeOutcome } from '../policy/outcome.ts';

const outcomes: Readonly<Record<string, ProbeOutcome>> = {
  ECONNREFUSED: failed('ConnectionRefused'),
  ECONNRESET: failed('ConnectionReset'),
  EPIPE: failed('ConnectionReset'),
  ETIMEDOUT: failed('ConnectTimeout'),
  EHOSTUNREACH: failed('HostUnreachable'),
  EHOSTDOWN: failed('HostUnreachable'),
  ENETUNREACH: failed('NoRoute'),
  ENETDOWN: failed('NoRoute'),
  // These errors are caused by this host, and the probe was not sent. It is void, and so does not count as a failure.
  EMFILE: voidOutcome('LocalResources'),
  ENFILE: voidOutcome('LocalResources'),
  ENOBUFS: voidOutcome('LocalResources'),
  ENOMEM: voidOutcome('LocalResources'),
  EAGAIN: voidOutcome('LocalResources'),
  EADDRNOTAVAIL: voidOutcome('LocalResources'),
  EADDRINUSE: voidOutcome('LocalResources'),
};

const certificateOutcomes: Readonly<Record<string, ProbeOutcome>> = {
  CERT_HAS_EXPIRED: failed('CertificateExpired'),
  CERT_NOT_YET_VALID: failed('CertificateExpired'),
  ERR_TLS_CERT_ALTNAME_INVALID: failed('CertificateNameMismatch'),
};

/** OpenSSL's codes for a certificate that no trusted CA has signed. */
const untrustedCodes =
  /^(?:UNABLE_TO_|SELF_SIGNED_|DEPTH_ZERO_|CERT_|INVALID_CA|INVALID_PURPOSE|PATH_LENGTH_|HOSTNAME_|CRL_)/;

/** Maps a socket error to an outcome. The error message is never read, because it may contain bytes of the response. */
export function outcomeOfError(error: Error): ProbeOutcome {
  const code = 'code' in error && typeof error.code === 'string' ? error.code : '';
  return outcomes[code] ?? certificateOutcomes[code] ?? tlsOutcome(code) ?? failed('ConnectFailed');
}

function tlsOutcome(code: string): ProbeOutcome | undefined {
  if (untrustedCodes.test(code)) return failed('CertificateUntrusted');
  return /^(?:ERR_SSL_|ERR_TLS_|ERR_OSSL_|EPROTO)/.test(code) ? failed('TlsFailed') : undefined;
}

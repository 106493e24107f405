import { rootCertificates } from 'node:tls';

/** The CA certificates that Node.js bundles, in PEM. A distroless image has no others. */
export const systemCaCertificates = rootCertificates.map((pem) => `${pem}\n`).join('');

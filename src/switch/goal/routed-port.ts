import type { Cidr } from '../../base/index.ts';
import type { ServedCertificate } from '../configuration/certificate-list.ts';
import type { Listener } from '../configuration/listener.ts';
import type { RouteMatch } from '../routes/route-match.ts';
import type { WeighedBackend } from './backends.ts';

/** A port, and what becomes of its requests or connections. */
export interface RoutedPort extends Pick<Listener, 'by' | 'socket'> {
  /** For people. */
  readonly name: string;
  readonly port: number;
  readonly binds: readonly string[];
  /** By the host names of its listeners; `*` is all hosts. */
  readonly matches: ReadonlyMap<string, readonly RouteMatch<readonly WeighedBackend[]>[]>;
  /** By the same; undefined: it does not end TLS. */
  readonly certificates: ReadonlyMap<string, readonly ServedCertificate[]> | undefined;
  /** Undefined: no limit. */
  readonly maxConnections: number | undefined;
  readonly trustedProxies: readonly Cidr[];
  /** How long servers that leave keep their requests. */
  readonly drainMs: number;
}

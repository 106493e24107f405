import type { Certificate } from '#api';
import { compareText, formatCidr } from '#base';
import type { Rejection } from '#plan';
import type { Configuration } from '../configuration/configuration.ts';
import type { Listener, ListenerTls } from '../configuration/listener.ts';
import type { MapRow } from '../configuration/route-map.ts';
import { findListenerHostname } from '../routes/listener-hosts.ts';
import type { FoundServers, NamedWeightedBackend, RuleIdentity } from './backends.ts';
import type { BackendAllocation } from './backend-allocations.ts';
import type { DnsNameUse } from './named-servers.ts';
import type { RoutedPort } from './port-layers.ts';
import type { BackendCheck } from './server-choice.ts';
import type { WeightedPool } from './weighted-pools.ts';

/** The desired state of HAProxy. Most parts keep their identity while they do not change. */
export interface DesiredSwitchState {
  readonly configuration: Configuration;
  /** The map of all routes, in no particular order. */
  readonly rows: readonly MapRow<readonly NamedWeightedBackend[]>[];
  /** The rules by their tags, the short names that the entries of the map use. */
  readonly rules: ReadonlyMap<string, RuleIdentity>;
  /** The backend sections of HAProxy's configuration, and the backend that occupies each. */
  readonly allocations: readonly BackendAllocation[];
  /** The certificates and their keys in PEM, by `NAMESPACE/SECRET`. */
  readonly certificates: ReadonlyMap<string, string>;
  /** The parsed certificates of all listeners, by `NAMESPACE/SECRET`. */
  readonly secrets: ReadonlyMap<string, UsedCertificate>;
  /** The CA certificates, and the client certificates for servers, in PEM, by file name. */
  readonly caCertificates: ReadonlyMap<string, string>;
  /** The secrets with which L7 switches resume each other's TLS sessions, oldest first. If empty, each has its own. */
  readonly sessionKeys: readonly string[];
  /** The checks of all real servers that get requests. */
  readonly checks: readonly BackendCheck[];
  /** The DNS names of backends. */
  readonly dnsNames: readonly DnsNameUse[];
  /** The backends of HTTP routes whose servers use HTTP/2. */
  readonly http2Backends: readonly Pick<FoundServers, 'name' | 'servers' | 'tls'>[];
  /** The groups of servers that have load-based weights. */
  readonly weightedPools: readonly WeightedPool[];
  /** The drain timeout of each serving server, in milliseconds, by `198.51.100.11:8080`. */
  readonly servingDrainTimeouts: ReadonlyMap<string, number>;
  /** The drain timeout of each server that is leaving and still serves clients with a cookie. */
  readonly leavingDrainTimeouts: ReadonlyMap<string, number>;
  /**
   * The namespaces that exceed their quota of servers, each with the number of servers to which its backends are
   * limited.
   */
  readonly limitedNamespaces: ReadonlyMap<string, number>;
  /** The problems of objects that the translation has found. */
  readonly rejections: readonly Rejection[];
}

export interface UsedCertificate extends Certificate {
  /** The hostname of each listener that presents it. */
  readonly usedFor: readonly (string | undefined)[];
}

/**
 * Converts a frontend into the settings from which its configuration is formatted.
 * @param routeSettings the settings that follow from its routes
 */
export function describeListener(
  {
    name,
    port,
    binds,
    certificates,
    clientCheck,
    maxConnections,
    trustedProxies,
    routesBy,
    socket,
    formerSocket,
    keepsClientAddress,
    proxySenders,
  }: RoutedPort,
  routeSettings: Pick<Listener, 'wildcardLabels' | 'grpcTenants'>,
): Listener {
  return {
    name,
    port,
    binds,
    tls: certificates && { ...describeTls(certificates), ...(clientCheck && { clientCheck }) },
    routesBy,
    socket,
    ...(certificates && { formerSocket }),
    maxConnections,
    ...(keepsClientAddress && { keepsClientAddress }),
    ...(proxySenders && { proxySenders }),
    trustedProxies: trustedProxies.map(formatCidr),
    ...routeSettings,
  };
}

/**
 * Lists the certificates that a port presents. `certificates` is keyed by the hostname of each listener of the port. A
 * certificate is presented for one of its host names only if its listener is the most specific one that matches that
 * name. A wildcard certificate leaves out (`excludedNames`) the exact hosts whose listeners have certificates of their
 * own.
 */
function describeTls(certificates: NonNullable<RoutedPort['certificates']>): ListenerTls {
  const names = new Set(certificates.keys());
  // HAProxy presents the first certificate to clients without SNI.
  const ordered = [...certificates].toSorted(
    ([a], [b]) => Number(b === '*') - Number(a === '*') || compareText(a, b),
  );
  const exactHostsWithCertificates = ordered.flatMap(([name, served]) =>
    served.length === 0 || name.startsWith('*') ? [] : [name],
  );
  return {
    certificates: ordered.flatMap(([listener, served]) =>
      served.map(({ file, hostNames }) => ({
        file,
        hostNames: hostNames.filter((name) => findListenerHostname(name, names) === listener),
        excludedNames: exactHostsWithCertificates.filter(
          (name) => name !== listener && hostNames.includes(name.replace(/^[^.]+/, '*')),
        ),
      })),
    ),
    hasDefault: (certificates.get('*') ?? []).some(({ isOfIngress }) => isOfIngress !== true),
    isShared: names.size > 1,
  };
}

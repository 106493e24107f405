import type {
  AddressPoolResource,
  BackendTlsPolicyResource,
  BalancingPolicyResource,
  ConfigMapResource,
  GatewayResource,
  RequestRoute,
  RealServerResource,
  SecretResource,
  TlsRouteResource,
  VirtualServiceResource,
} from '../../api/index.ts';
import { compareText, formatCidr } from '../../base/index.ts';
import type { Cidr } from '../../base/index.ts';
import type { Check } from '../../health/pure.ts';
import type { Refusal } from '../../plan/index.ts';
import type { Configuration } from '../configuration/configuration.ts';
import type { Listener, ListenerTls } from '../configuration/listener.ts';
import { writeRouteMap } from '../configuration/route-map.ts';
import type { RouteMap } from '../configuration/route-map.ts';
import { prefixOf } from '../routes/route-match.ts';
import type { RouteMatch } from '../routes/route-match.ts';
import { commonHostnames } from '../../gateway/pure.ts';
import { joinListeners, listenerOf } from '../routes/listener-hosts.ts';
import { compileRouteTables } from '../routes/route-table.ts';
import type { HostTable } from '../routes/route-table.ts';
import { BackendFinder } from './backends.ts';
import type { Backend, WeighedBackend } from './backends.ts';
import { describeRoutes } from './describe-routes.ts';
import { attachRoutes } from './listeners.ts';
import { assignPlaces } from './places.ts';
import type { Place } from './places.ts';
import { anyConnection, layOutPort } from './port-layers.ts';
import type { RoutedPort } from './routed-port.ts';
import { keyOf } from './switch-ports.ts';
import type { HostListener } from './switch-ports.ts';
import type { WeighedPool, WeightOf } from './weighed-pools.ts';

export interface SwitchGoalInput {
  readonly virtualServices: readonly VirtualServiceResource[];
  readonly realServers: readonly RealServerResource[];
  readonly addressPools: readonly AddressPoolResource[];
  readonly httpRoutes: readonly RequestRoute[];
  readonly tlsRoutes: readonly TlsRouteResource[];
  readonly gateways: readonly GatewayResource[];
  readonly secrets: readonly SecretResource[];
  readonly backendTlsPolicies: readonly BackendTlsPolicyResource[];
  /** With authorities. */
  readonly configMaps: readonly ConfigMapResource[];
  readonly balancingPolicies: readonly BalancingPolicyResource[];
  /** Those of Mozilla, in PEM. @default not known */
  readonly systemAuthorities?: string;
  /** Since 1970. @default it does not matter whether certificates have expired */
  readonly nowMs?: number;
  /** Of this host; undefined: any host. */
  readonly ownAddresses: readonly string[] | undefined;
  /** Where other programs of this host listen. @default nowhere */
  readonly takenPorts?: ReadonlySet<string>;
  /** Certificates that HAProxy cannot use, as `NAMESPACE/SECRET`. @default none */
  readonly refusedCertificates?: ReadonlySet<string>;
  /** Whether a server passes its check, by the id of the check. @default all do */
  readonly isUp?: (check: string) => boolean;
  /** What each server can do. @default not known */
  readonly weightOf?: WeightOf;
  /** Whether the drain of a server is over. @default it is not */
  readonly hasLeft?: (server: string) => boolean;
  /** Those of the last goal. */
  readonly places: readonly Place[];
}

/** What HAProxy should have. */
export interface SwitchGoal {
  readonly configuration: Configuration;
  readonly entries: RouteMap['entries'];
  readonly places: readonly Place[];
  /** In PEM with their keys, by `NAMESPACE/SECRET`. */
  readonly certificates: ReadonlyMap<string, string>;
  /** What servers have to prove themselves by, in PEM by the file. */
  readonly authorities: ReadonlyMap<string, string>;
  /** By which all switches resume the TLS sessions of each other, the oldest first. Empty: each has its own. */
  readonly sessionKeys: readonly string[];
  /** A line for people for each host, path and condition. */
  readonly description: readonly string[];
  /** The checks of all real servers that get requests. */
  readonly checks: readonly Check[];
  /** The servers that get their weights by load. */
  readonly pools: readonly WeighedPool[];
  /** How long servers would keep their requests if they left now, in milliseconds by `198.51.100.11:8080`. */
  readonly serving: ReadonlyMap<string, number>;
  /** The same for those that are leaving, and still have clients with a cookie. */
  readonly leaving: ReadonlyMap<string, number>;
  readonly refusals: readonly Refusal[];
}

/** Decides what HAProxy should have, from the objects of a folder. A part that is refused leaves all others as they are. */
export function computeSwitchGoal(input: SwitchGoalInput): SwitchGoal {
  const refusals = new Map<string, Refusal>();
  // A rule with several matches or listeners says the same several times.
  const refuse = (refusal: Refusal) => refusals.set(JSON.stringify(refusal), refusal);
  const ownAddresses = input.ownAddresses && new Set(input.ownAddresses);
  const ports = attachRoutes({ ...input, ownAddresses }, refuse);
  const binds = new Set(ports.flatMap((port) => port.binds));
  const served = new Set(input.places.flatMap(({ slots }) => slots));
  const unknown = { isUp: () => true, weightOf: () => undefined, hasLeft: () => false };
  const finder = new BackendFinder({ ...unknown, ...input, ownAddresses, binds, served }, refuse);
  const routed = ports.flatMap(({ virtualService, port, binds: own, listeners }) => {
    const all = [...listeners.values()];
    return layOutPort(
      {
        name: `VirtualService ${keyOf(virtualService)} port ${port.port}`,
        port: port.port,
        binds: own,
        maxConnections: smallest(all.map(({ policy }) => policy?.spec.requests?.maxConnections)),
        trustedProxies: commonOf(all.map(({ policy }) => policy?.spec.requests?.trustedProxies ?? [])),
        drainMs:
          1000 *
          Math.max(
            ...all.map(({ policy }) => (policy?.spec.drain ?? virtualService.spec.drain).timeoutSeconds),
          ),
      },
      all.map((listener) => ({ ...listener, matches: matchesOf(port.port, listener, finder) })),
    );
  });
  const certificates = new Map(input.secrets.map((secret) => [keyOf(secret), secret.spec.pem]));
  return {
    ...assembleGoal(routed, { last: input.places, certificates }),
    authorities: finder.authorities,
    sessionKeys: [],
    checks: finder.checks,
    pools: finder.pools,
    refusals: [...refusals.values()],
  };
}

function smallest(limits: readonly (number | undefined)[]): number | undefined {
  const given = limits.filter((limit) => limit !== undefined);
  return given.length === 0 ? undefined : Math.min(...given);
}

/** What all Gateways of a port trust. */
function commonOf([first = [], ...others]: readonly (readonly Cidr[])[]): readonly Cidr[] {
  const known = others.map((list) => new Set(list.map(formatCidr)));
  return first.filter((cidr) => known.every((list) => list.has(formatCidr(cidr))));
}

/**
 * @param last the places of the last goal
 * @param certificates in PEM, by `NAMESPACE/SECRET`
 */
export function assembleGoal(
  ports: readonly RoutedPort[],
  {
    last,
    certificates,
  }: { readonly last: readonly Place[]; readonly certificates: SwitchGoal['certificates'] },
): Omit<SwitchGoal, 'authorities' | 'sessionKeys' | 'checks' | 'pools' | 'refusals'> {
  const backends = new Map<string, Backend>();
  const serving = new Map<string, number>();
  const leaving = new Map<string, number>();
  for (const { matches, drainMs } of ports)
    for (const { backend } of [...matches.values()].flat().flatMap(({ outcome }) => outcome)) {
      backends.set(backend.key, backend);
      // A server of several Gateways goes by the most patient one.
      const note = (times: Map<string, number>) => (server: string) =>
        times.set(server, Math.max(drainMs, times.get(server) ?? 0));
      const { leaving: going = [] } = backend;
      backend.servers.filter((server) => !going.includes(server)).forEach(note(serving));
      going.forEach(note(leaving));
    }
  const places = assignPlaces(last, [...backends.values()]);
  const numbers = new Map(places.map(({ key }, index) => [key, index + 1]));
  const tables = ports.map(({ matches }) =>
    joinListeners(
      new Map([...matches].map(([name, own]) => [name, compileRouteTables(own.flatMap(keepSessions))])),
    ),
  );
  const { entries, conditionLists } = writeRouteMap(tables, (outcome) =>
    outcome
      .filter(({ weight }) => weight > 0)
      .map(({ backend, weight }) => ({ backend: numbers.get(backend.key) ?? 0, weight })),
  );
  const listeners = ports.map((port, index) => describeListener(port, tables[index] ?? []));
  const files = new Set(listeners.flatMap(({ tls }) => (tls?.certificates ?? []).map(({ file }) => file)));
  return {
    configuration: { listeners, conditionLists, backends: places },
    entries,
    places,
    serving,
    leaving,
    certificates: new Map([...certificates].filter(([file]) => files.has(file))),
    description: listeners.flatMap(({ port }, index) => describeRoutes(port, tables[index] ?? [])),
  };
}

/** Where a match has several backends, a client with the cookie of one stays there. It comes first, since it asks for more. */
function keepSessions(
  match: RouteMatch<readonly WeighedBackend[]>,
): readonly RouteMatch<readonly WeighedBackend[]>[] {
  if (match.outcome.length < 2) return [match];
  const sessions = match.outcome.flatMap(({ backend }) =>
    backend.cookie === undefined
      ? []
      : [
          {
            ...match,
            cookie: backend.cookie,
            outcome: hasGone(backend) ? match.outcome : [{ backend, weight: 1 }],
          },
        ],
  );
  // In an order that does not depend on weights: other conditions need a reload.
  return [...sessions.toSorted((a, b) => compareText(a.cookie, b.cookie)), match];
}

/** Its sessions go to the others then. The condition stays, because HAProxy would need a reload without it. */
function hasGone({ servers }: Backend): boolean {
  return servers.length === 0;
}

function describeListener(
  { name, port, binds, matches, certificates, maxConnections, trustedProxies, by, socket }: RoutedPort,
  tables: readonly HostTable<unknown>[],
): Listener {
  const wildcards = tables.map(({ host }) => host).filter((host) => host.startsWith('*.'));
  const labels = new Set(wildcards.map((host) => host.split('.').length - 1));
  return {
    name,
    port,
    binds,
    wildcardLabels: [...labels].toSorted((a, b) => a - b),
    tls: certificates && describeTls(certificates),
    by,
    socket,
    maxConnections,
    trustedProxies: trustedProxies.map(formatCidr),
    hasStreams: [...matches.values()]
      .flat()
      .some(({ outcome }) => outcome.some(({ backend }) => backend.hasStreams === true)),
  };
}

function describeTls(certificates: NonNullable<RoutedPort['certificates']>): ListenerTls {
  const names = new Set(certificates.keys());
  // HAProxy presents the first certificate to clients who name no host.
  const ordered = [...certificates].toSorted(
    ([a], [b]) => Number(b === '*') - Number(a === '*') || compareText(a, b),
  );
  const withOwn = ordered.flatMap(([name, own]) => (own.length === 0 || name.startsWith('*') ? [] : [name]));
  return {
    certificates: ordered.flatMap(([listener, own]) =>
      own.map(({ file, hostNames }) => ({
        file,
        hostNames: hostNames.filter((name) => listenerOf(name, names) === listener),
        except: withOwn.filter(
          (name) => name !== listener && hostNames.includes(name.replace(/^[^.]+/, '*')),
        ),
      })),
    ),
    hasDefault: (certificates.get('*') ?? []).length > 0,
    isShared: names.size > 1,
  };
}

function matchesOf(
  port: number,
  { hostname, way, policy, routes }: HostListener,
  finder: BackendFinder,
): readonly RouteMatch<readonly WeighedBackend[]>[] {
  const scheme = way === 'HTTPS' ? 'https' : 'http';
  return [...routes].flatMap((route): readonly RouteMatch<readonly WeighedBackend[]>[] => {
    const hosts = commonHostnames(hostname, route.spec.hostnames);
    if (route.kind === 'TLSRoute') {
      const outcome = finder.connectionsOf(route, policy, way === 'Passthrough');
      return hosts.map((host) => ({ ...anyConnection, host, route, outcome }));
    }
    return route.spec.rules.flatMap((rule, ruleIndex) =>
      rule.matches.flatMap((match, matchIndex) => {
        const prefix = match.path.type === 'PathPrefix' ? prefixOf(match) : '';
        const isGrpc = route.kind === 'GRPCRoute';
        const place = { prefix, port, scheme, policy, isGrpc, rule: ruleIndex } as const;
        const outcome = finder.backendsOf(route, rule, place);
        const order = ruleIndex * 64 + matchIndex;
        return hosts.map((host) => ({ host, match, route, order, outcome }));
      }),
    );
  });
}

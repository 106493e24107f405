import { objectRefOf } from '../../api/index.ts';
import type {
  FieldPath,
  HttpRouteBackend,
  RequestRoute,
  HttpRouteRule,
  ObjectRef,
  RealServerResource,
  TlsRouteResource,
} from '../../api/index.ts';
import type { Check } from '../../health/pure.ts';
import type { Refusal } from '../../plan/index.ts';
import { formatBalancing, formatConnectionBalancing } from '../configuration/balancing.ts';
import type { RequestPolicy } from '../configuration/balancing.ts';
import { forConnections } from '../configuration/configuration.ts';
import type { BackendSection } from '../configuration/configuration.ts';
import { formatFilters } from '../configuration/filters.ts';
import type { FilterPlace } from '../configuration/filters.ts';
import { forStreams, formatTimeouts } from '../configuration/timeouts.ts';
import { ServerChoice } from './server-choice.ts';
import type { ServerChoiceOptions, ServerGroup } from './server-choice.ts';
import { ServerTls } from './server-tls.ts';
import type { ServerTlsInput } from './server-tls.ts';
import { judgeServers } from './judge-servers.ts';
import type { JudgeServer, ServerRulesInput } from './judge-servers.ts';
import { keyOf } from './switch-ports.ts';
import { WeighedPools } from './weighed-pools.ts';
import type { WeighedPool, WeightOf } from './weighed-pools.ts';

/** Where requests go: real servers, or an answer of the switch itself. Equal keys mean the same. */
export interface Backend {
  readonly key: string;
  /** For people: `RealServer default/web:80`, `redirect 302`. Empty: another part of the switch. */
  readonly name: string;
  readonly lines: readonly string[];
  /** `198.51.100.11:8080`, sorted. */
  readonly servers: readonly string[];
  readonly weights?: BackendSection['weights'];
  /** Whether values are hashed to slots, so that a server needs the same slot at each switch. */
  readonly isHashed?: boolean;
  /** By which clients return to it. */
  readonly cookie?: string | undefined;
  /** Whether requests and answers go on for as long as both sides like, with pauses. */
  readonly hasStreams?: boolean;
  /** Servers that only clients with a cookie reach, and only until their drain is over. */
  readonly leaving?: readonly string[];
}

export interface WeighedBackend {
  readonly backend: Backend;
  /** 0: only for clients with its cookie. */
  readonly weight: number;
}

/** The listener of a rule. */
export interface RulePlace extends FilterPlace {
  /** Of a GRPCRoute. */
  readonly isGrpc: boolean;
  readonly policy: RequestPolicy | undefined;
}

export interface BackendInput extends Omit<ServerChoiceOptions, 'refuse'>, ServerTlsInput, ServerRulesInput {
  readonly weightOf: WeightOf;
  readonly hasLeft: (server: string) => boolean;
}

type BackendName = Pick<HttpRouteBackend, 'namespace' | 'name' | 'port'>;
type Problem = Pick<Refusal, 'path' | 'reason' | 'message'>;
/** The servers of a backend. Equal keys mean the same ones. */
export interface FoundServers {
  readonly key: string;
  /** For people: `RealServer default/web:80`. */
  readonly name: string;
  readonly servers: readonly string[];
  /** Undefined: all have the same. */
  readonly weights?: BackendSection['weights'];
  /** Whether only clients with a cookie come there. */
  readonly isDrained: boolean;
  /** Those that are about to go, also when they no longer are among `servers`. */
  readonly leaving: readonly string[];
  /** Whether they speak HTTP/2 from the first byte. */
  readonly isHttp2?: boolean;
  /** How to speak TLS with them; undefined: plain text. */
  readonly tls?: string | undefined;
}

/** What a switch tells clients of a backend without servers. No text of a user is in there. */
export type UnusableBackend =
  'The backend of this route does not exist.' | 'The BackendTLSPolicy of this backend cannot be used.';

type Servers =
  | ({ readonly kind: 'found' } & FoundServers)
  | {
      readonly kind: 'refused';
      readonly problems: readonly Problem[];
      /** @default the backend does not exist */
      readonly answer?: UnusableBackend;
    };

interface Asking {
  /** Of the reference to the backend. */
  readonly path: FieldPath;
  readonly policy: RequestPolicy | undefined;
  /** Whether servers get the TLS of clients. @default false */
  readonly keepsTls?: boolean;
}

/**
 * What becomes of the requests of a rule: backends and their weights, or an answer of the switch.
 * @param serversOf of a backend, by its place in the rule; or why it has none
 */
export function weighBackends(
  { filters, backendRefs, timeouts }: HttpRouteRule,
  place: RulePlace,
  serversOf: (ref: HttpRouteBackend, index: number) => FoundServers | UnusableBackend,
): readonly WeighedBackend[] {
  const { isGrpc } = place;
  // For gRPC it means UNAVAILABLE, and 500 nothing that a client knows.
  const missing = isGrpc ? 503 : 500;
  const own = formatFilters(filters, place);
  if (filters.some(({ type }) => type === 'RequestRedirect'))
    return [{ backend: { key: own.join('\n'), name: 'a redirect', lines: own, servers: [] }, weight: 1 }];
  const found = backendRefs.map((ref, index) => {
    const { weight } = ref;
    const servers = serversOf(ref, index);
    if (typeof servers === 'string')
      return { backend: answer(missing, servers), weight, isDrained: false, isKept: false };
    const { policy, scheme } = place;
    const isHttp2 = isGrpc || servers.isHttp2 === true;
    // Not by the key: that changes with the policy, and all sessions would end.
    const balancing = policy && formatBalancing(policy, { backend: servers.name, scheme });
    const lines = [
      ...own,
      ...formatFilters(ref.filters, place),
      ...formatTimeouts(timeouts),
      ...(balancing?.lines ?? []),
      ...(isHttp2 ? ['default-server proto h2'] : []),
      ...(servers.tls === undefined ? [] : [isHttp2 ? `${servers.tls} alpn h2` : servers.tls]),
      // Without the option, a server would work on for an hour after the connection of its client has ended.
      ...(isGrpc ? [forStreams, 'option abortonclose'] : []),
    ];
    const key = [servers.key, ...lines].join('\n');
    const { isDrained } = servers;
    const { cookie, isHashed = false } = balancing ?? {};
    // Requests go on where no new ones come, unless the servers are about to go.
    const isKept = cookie !== undefined || servers.leaving.length === 0;
    return {
      backend: { ...ownServers(servers), key, lines, cookie, isHashed, hasStreams: isGrpc },
      weight,
      isDrained,
      isKept,
    };
  });
  const weighed = found.filter(({ weight }) => weight > 0);
  // Servers that a person has drained leave their share to the others, and keep the clients with their cookie.
  const serving = weighed.filter(({ isDrained }) => !isDrained);
  const kept = found
    .filter((one) => !serving.includes(one) && one.isKept)
    .map(({ backend }) => ({ backend, weight: 0 }));
  if (serving.length > 0) return [...serving, ...kept];
  return weighed.length > 0
    ? [{ backend: answer(503, 'All servers of this route are drained.'), weight: 1 }, ...kept]
    : [{ backend: answer(missing, 'This route has no backend.'), weight: 1 }, ...kept];
}

/**
 * What becomes of the connections of a TLSRoute. The share of a backend that does not exist is refused.
 * @param serversOf of a backend, by its place in the rule; or why it has none
 */
export function weighConnections<Ref extends { readonly weight: number }>(
  backendRefs: readonly Ref[],
  policy: RequestPolicy | undefined,
  serversOf: (ref: Ref, index: number) => FoundServers | UnusableBackend,
): readonly WeighedBackend[] {
  const found = backendRefs.flatMap((ref, index) => {
    const { weight } = ref;
    const servers = serversOf(ref, index);
    if (typeof servers === 'string') return [{ backend: refusal, weight }];
    const lines = [
      forConnections,
      ...formatConnectionBalancing(policy),
      ...(servers.tls === undefined ? [] : [servers.tls]),
    ];
    const key = [servers.key, ...lines].join('\n');
    if (servers.isDrained && servers.leaving.length > 0) return [];
    return [{ backend: { ...ownServers(servers), key, lines }, weight: servers.isDrained ? 0 : weight }];
  });
  return found.some(({ weight }) => weight > 0) ? found : [{ backend: refusal, weight: 1 }, ...found];
}

function ownServers({
  name,
  servers,
  weights,
  leaving,
}: FoundServers): Pick<Backend, 'name' | 'servers' | 'weights' | 'leaving'> {
  return { name, servers, weights, leaving };
}

const refusal: Backend = {
  key: 'refusal',
  name: 'no server',
  lines: [forConnections, 'tcp-request content reject'],
  servers: [],
};

/** Finds the backends of rules. Those that are not there answer 500 to their share of the requests, as the API asks. */
export class BackendFinder {
  readonly #realServers: ReadonlyMap<string, RealServerResource>;
  readonly #judge: JudgeServer;
  readonly #refuse: (refusal: Refusal) => void;
  readonly #choice: ServerChoice;
  readonly #tls: ServerTls;
  readonly #pools: WeighedPools;
  readonly #hasLeft: BackendInput['hasLeft'];

  constructor(input: BackendInput, refuse: (refusal: Refusal) => void) {
    this.#refuse = refuse;
    this.#hasLeft = input.hasLeft;
    this.#pools = new WeighedPools(input.weightOf);
    this.#choice = new ServerChoice({ ...input, refuse });
    this.#tls = new ServerTls(input, refuse);
    this.#realServers = new Map(input.realServers.map((one) => [keyOf(one), one]));
    this.#judge = judgeServers(input);
  }

  /** Those of all servers that were found so far. */
  get checks(): readonly Check[] {
    return this.#choice.checks;
  }

  /** What servers have to prove themselves by, in PEM by file. */
  get authorities(): ReadonlyMap<string, string> {
    return this.#tls.authorities;
  }

  /** Those that were found so far, as far as their weights are computed. */
  get pools(): readonly WeighedPool[] {
    return this.#pools.list;
  }

  /** @param place the rule in its route, for messages */
  backendsOf(
    route: RequestRoute,
    rule: HttpRouteRule,
    place: RulePlace & { readonly rule: number },
  ): readonly WeighedBackend[] {
    return weighBackends(rule, place, (ref, index) =>
      this.#findServers(route, ref, {
        path: ['spec', 'rules', place.rule, 'backendRefs', index],
        policy: place.policy,
      }),
    );
  }

  /** The same for the connections of a TLSRoute. @param keepsTls whether servers get the TLS of their clients */
  connectionsOf(
    route: TlsRouteResource,
    policy: RequestPolicy | undefined,
    keepsTls: boolean,
  ): readonly WeighedBackend[] {
    const { backendRefs = [] } = route.spec.rules[0] ?? {};
    return weighConnections(backendRefs, policy, (ref, index) =>
      this.#findServers(route, ref, {
        path: ['spec', 'rules', 0, 'backendRefs', index],
        policy,
        keepsTls,
      }),
    );
  }

  #findServers(
    route: RequestRoute | TlsRouteResource,
    ref: BackendName,
    asking: Asking,
  ): FoundServers | UnusableBackend {
    const servers = this.#serversOf(ref, route.metadata.namespace, asking);
    if (servers.kind === 'found') return servers;
    for (const problem of servers.problems) this.#report(route, asking.path, problem);
    return servers.answer ?? 'The backend of this route does not exist.';
  }

  #report(route: RequestRoute | TlsRouteResource, at: FieldPath, { path, reason, message }: Problem): void {
    this.#refuse({ object: objectRefOf(route), severity: 'error', path: [...at, ...path], reason, message });
  }

  #serversOf(ref: BackendName, namespace: string, { policy, keepsTls = false }: Asking): Servers {
    const refused = (path: FieldPath, reason: string, message: string): Servers => ({
      kind: 'refused',
      problems: [{ path, reason, message }],
    });
    if ((ref.namespace ?? namespace) !== namespace)
      return refused(
        ['namespace'],
        'RefNotPermitted',
        `A route and its RealServers need the same namespace, here ${namespace}.`,
      );
    const realServer = this.#realServers.get(`${namespace}/${ref.name}`);
    if (realServer === undefined)
      return refused(
        ['name'],
        'BackendNotFound',
        `There is no RealServer ${ref.name} in namespace ${namespace}; make it, or correct the name.`,
      );
    const { addresses, ports, weight, state } = realServer.spec;
    if (addresses === undefined)
      return refused(
        ['name'],
        'NoAddresses',
        `RealServer ${ref.name} lists no addresses, and a switch that runs from files finds no others.`,
      );
    const port = ref.port ?? (ports.length === 1 ? ports[0]?.port : undefined);
    if (port === undefined)
      return refused(
        ['port'],
        'PortMissing',
        `The port is missing: RealServer ${ref.name} does not list exactly one.`,
      );
    if (ports.length > 0 && !ports.some((own) => own.port === port))
      return refused(['port'], 'PortNotFound', `RealServer ${ref.name} does not list port ${port}.`);
    const problems = addresses.flatMap((ip) => {
      const problem = this.#judge(ip, port, namespace);
      return problem === undefined ? [] : [{ path: ['name'], ...problem, ip }];
    });
    const bad = new Set(problems.map(({ ip }) => ip));
    const good = addresses.filter((ip) => !bad.has(ip));
    if (good.length === 0) return { kind: 'refused', problems };
    const tls = keepsTls ? undefined : this.#tls.find(realServer, port);
    if (tls === 'refused')
      return {
        kind: 'refused',
        problems: [],
        answer: 'The BackendTLSPolicy of this backend cannot be used.',
      };
    const name = `${namespace}/${ref.name}:${port}`;
    // Under another policy, other servers may be chosen.
    const key = policy === undefined ? name : `${name} by ${policy.id}`;
    const own = realServer.spec.healthCheck;
    const common = policy?.spec.healthCheck;
    const check =
      own !== undefined || policy === undefined
        ? own && { spec: own, object: objectRefOf(realServer), path: ['spec', 'healthCheck'] }
        : common && { spec: common, object: policyRef(policy), path: ['spec', 'healthCheck'] };
    const group = { id: key, namespace, servers: good.map((ip) => ({ ip, port })), check };
    const servers = this.#choice.choose(group, policy && this.#sorryGroup(policy, group), policy?.spec);
    const leaving = state === 'Drained' ? servers : [];
    return {
      kind: 'found',
      key,
      name: `RealServer ${name}`,
      servers: servers.filter((server) => !leaving.includes(server) || !this.#hasLeft(server)),
      leaving,
      weights: this.#pools.weigh(key, policy, new Map(servers.map((server) => [server, undefined]))),
      isDrained: weight === 0 || state === 'Drained',
      tls,
    };
  }

  #sorryGroup(policy: RequestPolicy, { namespace, check }: ServerGroup): ServerGroup | undefined {
    const { sorryServer } = policy.spec;
    if (sorryServer?.port === undefined) return undefined;
    const { addresses, port, healthCheck } = sorryServer;
    const object = policyRef(policy);
    const good = addresses.filter((ip, index) => {
      const problem = this.#judge(ip, port, namespace);
      const path = ['spec', 'sorryServer', 'addresses', index];
      if (problem !== undefined) this.#refuse({ object, severity: 'error', path, ...problem });
      return problem === undefined;
    });
    if (good.length === 0) return undefined;
    const ownCheck = healthCheck && {
      spec: healthCheck,
      object,
      path: ['spec', 'sorryServer', 'healthCheck'],
    };
    return {
      id: `sorry ${policy.id}`,
      namespace,
      servers: good.map((ip) => ({ ip, port })),
      check: ownCheck ?? check,
    };
  }
}

function policyRef({ id }: RequestPolicy): ObjectRef {
  const [namespace = '', name = ''] = id.split('/');
  return { kind: 'BalancingPolicy', namespace, name };
}

function answer(status: number, text: string): Backend {
  const line = `http-request return status ${status} content-type text/plain string "${text}\\n"`;
  return { key: line, name: `status ${status}`, lines: [line], servers: [] };
}

import { applicationOf } from '../../cluster/index.ts';
import { findTlsPolicy, validateTlsPolicy, type Backend } from '../../gateway/index.ts';
import type { Check } from '../../health/pure.ts';
import type { Refusal } from '../../plan/index.ts';
import { caCertificatesFile, formatBackendTls } from '../configuration/backend-tls.ts';
import type { RequestPolicy } from '../configuration/balancing.ts';
import type { FoundServers, UnusableBackend } from './backends.ts';
import { formatSocket, ServerChoice, type ServerGroup, type WrittenCheck } from './server-choice.ts';
import { keyOf, type Endpoints, type FoundBackend, type SwitchWorld } from './switch-world.ts';
import { WeighedPools, hasOwnWeights, type WeighedPool, type WeightOf } from './weighed-pools.ts';

/** What an L7 switch has learned about servers. */
export interface ServerFacts {
  /** Whether a server passes its check, by the id of the check. */
  readonly isUp: (check: string) => boolean;
  readonly weightOf: WeightOf;
  /** Whether the drain of a server is over, so that clients with its cookie get another one. */
  readonly hasLeft: (server: string) => boolean;
}

/** The listener that needs servers. */
interface Caller {
  /** The namespace of the Gateway. */
  readonly namespace: string;
  /** The port that clients connect to. */
  readonly port: number;
  readonly policy: RequestPolicy | undefined;
  /** Whether TLS is passed through to the servers. */
  readonly keepsTls: boolean;
}

/**
 * Finds the servers of a backend that get requests under the policy of a Gateway. It also collects their health checks,
 * weight pools and CA certificates.
 */
export class ServerFinder {
  readonly #world: SwitchWorld;
  readonly #hasLeft: ServerFacts['hasLeft'];
  readonly #choice: ServerChoice;
  readonly #pools: WeighedPools;
  readonly #endpoints = new Map<string, Endpoints | undefined>();
  readonly #chosen = new Map<string, readonly string[]>();
  /** The CA certificates that servers are verified with, in PEM by file. */
  readonly caCertificates = new Map<string, string>();
  /** Health checks that cannot run. */
  readonly refusals: Refusal[] = [];

  /** @param served the servers that HAProxy has now */
  constructor(
    world: SwitchWorld,
    { isUp, weightOf, hasLeft }: ServerFacts,
    served: ReadonlySet<string | undefined>,
  ) {
    this.#world = world;
    this.#hasLeft = hasLeft;
    this.#choice = new ServerChoice({ isUp, served, refuse: (refusal) => this.refusals.push(refusal) });
    this.#pools = new WeighedPools(weightOf);
  }

  get checks(): readonly Check[] {
    return this.#choice.checks;
  }

  /** The servers that have load-based weights. */
  get pools(): readonly WeighedPool[] {
    return this.#pools.list;
  }

  find(backend: Backend | undefined, caller: Caller): FoundServers | UnusableBackend {
    const { policy, keepsTls } = caller;
    const endpoints = backend?.kind === 'found' ? this.#endpointsOf(backend, policy) : undefined;
    if (backend?.kind !== 'found' || endpoints === undefined)
      return 'The backend of this route does not exist.';
    const tls = keepsTls ? undefined : this.#tlsOf(backend);
    if (tls?.isRefused === true) return 'The BackendTLSPolicy of this backend cannot be used.';

    const { key, chosen } = this.#choose(backend.ref.namespace, endpoints, caller);
    const bySocket = new Map(endpoints.servers.map((one) => [formatSocket(one.ip, one.port), one]));
    const container = policy?.spec.weightPolicy?.container;
    const resources = new Map(
      chosen.map((server) => {
        const found = bySocket.get(server);
        return [server, found?.resources && applicationOf(found.resources, container, [found.port])];
      }),
    );
    const weights = this.#pools.weigh(key, policy, resources);
    // Only a cookie leads to a pod that is leaving.
    const hasSessions = policy?.spec.requests?.persistence !== undefined && !keepsTls;
    const leavingPods = hasSessions
      ? [...bySocket].flatMap(([server, { isLeaving }]) => (isLeaving === true ? [server] : []))
      : [];
    const leaving = endpoints.state === 'Drained' ? chosen : leavingPods;
    const gone = new Set(leaving.filter(this.#hasLeft));
    const kept = leavingPods.filter((server) => !gone.has(server));
    return {
      key,
      name: endpoints.name,
      servers: [...chosen.filter((server) => !gone.has(server)), ...kept].toSorted(),
      weights:
        kept.length === 0
          ? weights
          : { ...weights, ...Object.fromEntries(kept.map((server) => [server, 0])) },
      isDrained: endpoints.state !== undefined,
      leaving,
      isHttp2: backend.port.appProtocol === 'kubernetes.io/h2c',
      tls: tls?.line,
    };
  }

  #endpointsOf(backend: FoundBackend, policy: RequestPolicy | undefined): Endpoints | undefined {
    const drainsOnCordon = policy?.spec.drain?.onCordon === true;
    const key = `${keyOf(backend.ref)}:${backend.port.port} ${drainsOnCordon}`;
    if (!this.#endpoints.has(key)) this.#endpoints.set(key, this.#world.endpointsOf(backend, drainsOnCordon));
    return this.#endpoints.get(key);
  }

  /** Returns undefined if the servers get plaintext. */
  #tlsOf({ ref, port }: FoundBackend): { readonly isRefused: boolean; readonly line?: string } | undefined {
    const world = this.#world;
    const policy = findTlsPolicy(world.tlsPoliciesOf(keyOf(ref)), { ...ref, port });
    if (policy === undefined) return undefined;
    const { tls } = validateTlsPolicy(policy, world.problemOfCaCertificates);
    const keys = tls?.caCertificates === 'System' ? ['System'] : (tls?.caCertificates ?? []);
    const pem = keys.map((key) => world.caCertificates(key) ?? '').join('');
    if (tls === undefined || pem === '') return { isRefused: true };
    const file = caCertificatesFile(pem);
    this.caCertificates.set(file, pem);
    return { isRefused: false, line: formatBackendTls(tls, file) };
  }

  /** Gateways share the choice, and so the key, unless their policies can lead to different servers or weights. */
  #choose(
    namespace: string,
    endpoints: Endpoints,
    caller: Caller,
  ): { readonly key: string; readonly chosen: readonly string[] } {
    const { policy } = caller;
    const { healthCheck, sorryServer, drain } = policy?.spec ?? {};
    const check = endpoints.check ?? checkOf(policy, healthCheck, ['healthCheck']);
    const sorry = this.#sorryGroup(caller, check);
    const isSelective = check !== undefined || sorryServer !== undefined || drain?.onCordon === true;
    const by = policy !== undefined && (isSelective || hasOwnWeights(policy)) ? ` by ${policy.id}` : '';
    const key = `${endpoints.name}${by}${sorry === undefined ? '' : `, ${sorry.id}`}`;
    const servers = endpoints.servers.filter(({ isLeaving }) => isLeaving !== true);
    const chosen =
      this.#chosen.get(key) ??
      this.#choice.choose({ id: key, namespace, servers, check }, sorry, policy?.spec);
    this.#chosen.set(key, chosen);
    return { key, chosen };
  }

  /** @param inherited the health check of the real servers, which sorry servers use by default */
  #sorryGroup(
    { namespace, port: listenerPort, policy }: Caller,
    inherited: WrittenCheck | undefined,
  ): ServerGroup | undefined {
    const { addresses = [], port = listenerPort, healthCheck } = policy?.spec.sorryServer ?? {};
    const servers = addresses
      .map((ip) => ({ ip, port }))
      .filter((server) => this.#world.mayServe(namespace, server));
    if (servers.length === 0) return undefined;
    const id = `sorry ${servers.map((server) => formatSocket(server.ip, server.port)).join()}`;
    return {
      id,
      namespace,
      servers,
      check: checkOf(policy, healthCheck, ['sorryServer', 'healthCheck']) ?? inherited,
    };
  }
}

function checkOf(
  policy: RequestPolicy | undefined,
  spec: WrittenCheck['spec'] | undefined,
  path: readonly string[],
): WrittenCheck | undefined {
  return policy && spec && { spec, object: policy.object, path: ['spec', ...path] };
}

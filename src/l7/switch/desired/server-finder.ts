import { objectKey, type IpAddress } from '#base';
import { findApplicationContainer } from '#cluster';
import { findTlsPolicy, validateTlsPolicy } from '#gateway';
import type { Rejection } from '#plan';
import {
  caCertificatesFile,
  formatBackendTls,
  ownCertificateFile,
  unverifiedTls,
} from '../configuration/backend-tls.ts';
import type { RequestPolicy } from '../configuration/balancing.ts';
import type { FoundServers, UnusableBackend } from './backends.ts';
import { findNamedServers, type NameUse } from './named-servers.ts';
import { formatSocket, ServerChoice, type ServerGroup, type WrittenCheck } from './server-choice.ts';
import type { Endpoints, FoundBackend, SwitchWorld } from './switch-world.ts';
import { WeighedPools, hasOwnWeights, type WeighedPool, type WeightOf } from './weighed-pools.ts';

/** What an L7 switch has learned about servers. */
export interface ServerFacts {
  /** Whether a server passes its check, by the id of the check. */
  readonly isUp: (check: string) => boolean;
  readonly weightOf: WeightOf;
  /** Whether the drain of a server is over, so that clients with its cookie get another one. */
  readonly hasLeft: (server: string) => boolean;
  /** The addresses of a DNS name, which keep their identity until they change. @default none is resolved yet */
  readonly addressesOf?: ((name: string) => readonly IpAddress[] | undefined) | undefined;
  /** Whether the servers of an HTTP/2 backend take WebSockets that way, by its name. @default none do */
  readonly hasHttp2WebSockets?: ((backend: string) => boolean) | undefined;
}

/** The facts that a finding can depend on. A new weight needs no new finding. */
export interface LookupFacts extends ServerFacts {
  /** Whether HAProxy has a server now. */
  readonly isServed: (server: string) => boolean;
}

/** The servers of a backend, with what the L7 switch needs for them. */
export interface ServerLookup {
  readonly servers: FoundServers | UnusableBackend;
  readonly checks: ServerChoice['checks'];
  /** The servers that have load-based weights. */
  readonly pools: readonly WeighedPool[];
  /** The CA certificates that the servers are verified with: the file and its PEM. */
  readonly caCertificates: readonly (readonly [string, string])[];
  /** Health checks that cannot run. */
  readonly refusals: readonly Rejection[];
  /** The DNS names that the servers come from. */
  readonly names: readonly NameUse[];
  /** The finding is outdated when one of these has another answer. */
  readonly questions: readonly Question[];
}

interface Question {
  readonly fact: Exclude<keyof LookupFacts, 'weightOf' | 'addressesOf'>;
  readonly about: string;
  readonly answer: boolean;
}

export function isOutdated({ questions, names }: ServerLookup, facts: LookupFacts): boolean {
  return (
    names.some(({ name, addresses }) => facts.addressesOf?.(name) !== addresses) ||
    questions.some(({ fact, about, answer }) => (facts[fact]?.(about) ?? false) !== answer)
  );
}

/** The listener that needs servers. */
export interface Caller {
  /** The namespace of the Gateway. */
  readonly namespace: string;
  /** The port that clients connect to. */
  readonly port: number;
  readonly policy: RequestPolicy | undefined;
  /** Whether TLS is passed through to the servers. */
  readonly keepsTls: boolean;
  /** The client certificate and its key, in PEM. */
  readonly ownCertificate?: string | undefined;
}

/** Finds the servers of a backend that get requests under the policy of a Gateway. */
export function findServers(
  backend: FoundBackend,
  caller: Caller,
  { world, facts }: { readonly world: SwitchWorld; readonly facts: LookupFacts },
): ServerLookup {
  return new ServerFinder(world, facts).find(backend, caller);
}

/** Collects one finding. */
class ServerFinder {
  readonly #world: SwitchWorld;
  readonly #hasLeft: ServerFacts['hasLeft'];
  readonly #addressesOf: ServerFacts['addressesOf'];
  readonly #hasHttp2WebSockets: (backend: string) => boolean;
  readonly #names: NameUse[] = [];
  readonly #choice: ServerChoice;
  readonly #pools: WeighedPools;
  readonly #caCertificates: (readonly [string, string])[] = [];
  readonly #refusals: Rejection[] = [];
  readonly #questions: Question[] = [];

  constructor(world: SwitchWorld, facts: LookupFacts) {
    const ask = (fact: Question['fact']) => (about: string) => {
      const answer = facts[fact]?.(about) ?? false;
      this.#questions.push({ fact, about, answer });
      return answer;
    };
    this.#world = world;
    this.#hasLeft = ask('hasLeft');
    this.#hasHttp2WebSockets = ask('hasHttp2WebSockets');
    this.#addressesOf = facts.addressesOf;
    this.#choice = new ServerChoice({
      isUp: ask('isUp'),
      isServed: ask('isServed'),
      beginsUp: facts.isServed,
      refuse: (rejection) => this.#refusals.push(rejection),
    });
    this.#pools = new WeighedPools(facts.weightOf);
  }

  find(backend: FoundBackend, caller: Caller): ServerLookup {
    return {
      servers: this.#serversOf(backend, caller),
      checks: this.#choice.checks,
      pools: this.#pools.list,
      caCertificates: this.#caCertificates,
      refusals: this.#refusals,
      names: this.#names,
      questions: this.#questions,
    };
  }

  #serversOf(backend: FoundBackend, caller: Caller): ServerLookup['servers'] {
    const { policy, keepsTls } = caller;
    const endpoints = this.#endpointsOf(backend, policy?.spec.drain?.onCordon === true);
    if (endpoints === undefined) return 'The backend of this route does not exist.';
    const tls = keepsTls ? undefined : this.#tlsOf(backend, caller);
    if (tls?.isRefused === true) return 'The BackendTLSPolicy of this backend cannot be used.';

    const { key, chosen } = this.#choose(backend.ref.namespace, endpoints, caller);
    const bySocket = new Map(endpoints.servers.map((one) => [formatSocket(one.ip, one.port), one]));
    const container = policy?.spec.weightPolicy?.container;
    const resources = new Map(
      chosen.map((server) => {
        const found = bySocket.get(server);
        return [
          server,
          found?.resources && findApplicationContainer(found.resources, container, [found.port]),
        ];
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
    const isHttp2 = backend.port.appProtocol === 'kubernetes.io/h2c';
    const kept = leavingPods.filter((server) => !gone.has(server));
    return {
      key,
      name: endpoints.name,
      object: endpoints.object,
      servers: [...chosen.filter((server) => !gone.has(server)), ...kept].toSorted(),
      weights:
        kept.length === 0
          ? weights
          : { ...weights, ...Object.fromEntries(kept.map((server) => [server, 0])) },
      isDrained: endpoints.state !== undefined,
      isReady: this.#choice.healthy.some(
        (one) => chosen.includes(one) && bySocket.get(one)?.isLastResort !== true,
      ),
      leaving,
      isHttp2,
      needsHttp1WebSockets: isHttp2 && !this.#hasHttp2WebSockets(endpoints.name),
      tls: tls?.line,
    };
  }

  #endpointsOf(backend: FoundBackend, drainsOnCordon: boolean): Endpoints | undefined {
    const { externalName: name } = backend;
    if (name === undefined) return this.#world.endpointsOf(backend, drainsOnCordon);
    const { endpoints, use } = findNamedServers(
      backend,
      { name, addresses: this.#addressesOf?.(name) },
      this.#world,
    );
    this.#names.push(use);
    return endpoints;
  }

  /** Returns undefined if the servers get plaintext. */
  #tlsOf(
    { ref, port }: FoundBackend,
    { ownCertificate }: Caller,
  ): { readonly isRefused: boolean; readonly line?: string } | undefined {
    const world = this.#world;
    const policy = findTlsPolicy(world.tlsPoliciesOf(objectKey(ref)), { ...ref, port });
    if (policy === undefined && ref.needsTls !== true) return undefined;
    if (policy === undefined && ref.mayBeUnverified === true)
      return { isRefused: false, line: unverifiedTls };
    // An https URL is verified as a browser would.
    const ofUrl =
      ref.isHost === true ? ({ hostname: ref.name, caCertificates: 'System' } as const) : undefined;
    const tls = policy === undefined ? ofUrl : validateTlsPolicy(policy, world.problemOfCaCertificates).tls;
    const keys = tls?.caCertificates === 'System' ? ['System'] : (tls?.caCertificates ?? []);
    const pem = keys.map((key) => world.caCertificates(key) ?? '').join('');
    if (tls === undefined || pem === '') return { isRefused: true };
    const file = caCertificatesFile(pem);
    this.#caCertificates.push([file, pem]);
    if (ownCertificate === undefined) return { isRefused: false, line: formatBackendTls(tls, file) };
    const ownFile = ownCertificateFile(ownCertificate);
    this.#caCertificates.push([ownFile, ownCertificate]);
    return { isRefused: false, line: formatBackendTls(tls, file, ownFile) };
  }

  /** Gateways share the key, unless their policies can lead to different servers or weights. */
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
    const group = { id: key, backend: endpoints.name, namespace, servers, check };
    return { key, chosen: this.#choice.choose(group, sorry, policy?.spec) };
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

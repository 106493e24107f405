import { objectKey, type IpAddress } from '#base';
import { findApplicationContainer } from '#cluster';
import { findTlsPolicy, validateTlsPolicy } from '#gateway';
import type { Rejection } from '#plan';
import {
  caCertificatesFile,
  formatBackendTls,
  clientCertificateFile,
  unverifiedTls,
} from '../configuration/backend-tls.ts';
import type { RequestPolicy } from '../configuration/balancing.ts';
import type { FoundServers, UnusableBackend } from './backends.ts';
import { findDnsServers, type DnsNameUse } from './named-servers.ts';
import { formatSocket, ServerSelector, type ServerGroup, type CheckWithOrigin } from './server-choice.ts';
import type { Endpoints, FoundBackend, SwitchObjects } from './switch-objects.ts';
import { WeightedPools, usesLoadWeights, type WeightedPool, type WeightOf } from './weighted-pools.ts';

/** What an L7 switch has learned about servers. */
export interface ServerFacts {
  /** Whether a server passes its check, by the id of the check. */
  readonly isUp: (check: string) => boolean;
  readonly weightOf: WeightOf;
  /** Whether the drain of a server is over, so that clients with its cookie get another one. */
  readonly hasLeft: (server: string) => boolean;
  /** The addresses of a DNS name, which keep their identity until they change. @default none is resolved yet */
  readonly addressesOf?: ((name: string) => readonly IpAddress[] | undefined) | undefined;
  /**
   * Whether the servers of an HTTP/2 backend accept WebSockets over HTTP/2, by the backend's name.
   * @default none do
   */
  readonly hasHttp2WebSockets?: ((backend: string) => boolean) | undefined;
}

/** The facts that the result of `findServers` can depend on. A new weight does not make that result outdated. */
export interface LookupFacts extends ServerFacts {
  /** Whether HAProxy has a server now. */
  readonly isServed: (server: string) => boolean;
}

/** The servers of a backend, with what the L7 switch needs for them. */
export interface ServerLookup {
  readonly servers: FoundServers | UnusableBackend;
  readonly checks: ServerSelector['checks'];
  /** The servers that have load-based weights. */
  readonly pools: readonly WeightedPool[];
  /** The CA certificates that verify the servers, and the client certificate for them: each as its file and its PEM. */
  readonly caCertificates: readonly (readonly [string, string])[];
  /** Health checks that cannot run. */
  readonly rejections: readonly Rejection[];
  /** The DNS names that the servers come from. */
  readonly dnsNames: readonly DnsNameUse[];
  /** The facts that this lookup has read. It is outdated when one of them has another value. */
  readonly dependencies: readonly FactDependency[];
}

interface FactDependency {
  readonly fact: Exclude<keyof LookupFacts, 'weightOf' | 'addressesOf'>;
  /** The argument for which the fact was read: the id of a check, a server, or the name of a backend. */
  readonly subject: string;
  readonly value: boolean;
}

export function isOutdated({ dependencies, dnsNames }: ServerLookup, facts: LookupFacts): boolean {
  return (
    dnsNames.some(({ name, addresses }) => facts.addressesOf?.(name) !== addresses) ||
    dependencies.some(({ fact, subject, value }) => (facts[fact]?.(subject) ?? false) !== value)
  );
}

/** The listener that needs servers. */
export interface ListenerContext {
  /** The namespace of the Gateway. */
  readonly namespace: string;
  /** The port that clients connect to. */
  readonly port: number;
  readonly policy: RequestPolicy | undefined;
  /** Whether TLS is passed through to the servers. */
  readonly isPassthrough: boolean;
  /** The client certificate that the Gateway presents to servers, and its key, in PEM. */
  readonly clientCertificate?: string | undefined;
}

/** Finds the servers of a backend that get requests under the policy of a Gateway. */
export function findServers(
  backend: FoundBackend,
  listener: ListenerContext,
  { objects, facts }: { readonly objects: SwitchObjects; readonly facts: LookupFacts },
): ServerLookup {
  return new ServerFinder(objects, facts).find(backend, listener);
}

/** Performs one lookup, and collects what it needs and which facts it has read. */
class ServerFinder {
  readonly #objects: SwitchObjects;
  readonly #hasLeft: ServerFacts['hasLeft'];
  readonly #addressesOf: ServerFacts['addressesOf'];
  readonly #hasHttp2WebSockets: (backend: string) => boolean;
  readonly #dnsNames: DnsNameUse[] = [];
  readonly #serverChoice: ServerSelector;
  readonly #pools: WeightedPools;
  readonly #caCertificates: (readonly [string, string])[] = [];
  readonly #rejections: Rejection[] = [];
  readonly #dependencies: FactDependency[] = [];

  constructor(objects: SwitchObjects, facts: LookupFacts) {
    const recordReads = (fact: FactDependency['fact']) => (subject: string) => {
      const value = facts[fact]?.(subject) ?? false;
      this.#dependencies.push({ fact, subject, value });
      return value;
    };
    this.#objects = objects;
    this.#hasLeft = recordReads('hasLeft');
    this.#hasHttp2WebSockets = recordReads('hasHttp2WebSockets');
    this.#addressesOf = facts.addressesOf;
    this.#serverChoice = new ServerSelector({
      isUp: recordReads('isUp'),
      isServed: recordReads('isServed'),
      beginsUp: facts.isServed,
      reject: (rejection) => this.#rejections.push(rejection),
    });
    this.#pools = new WeightedPools(facts.weightOf);
  }

  find(backend: FoundBackend, listener: ListenerContext): ServerLookup {
    return {
      servers: this.#serversOf(backend, listener),
      checks: this.#serverChoice.checks,
      pools: this.#pools.list,
      caCertificates: this.#caCertificates,
      rejections: this.#rejections,
      dnsNames: this.#dnsNames,
      dependencies: this.#dependencies,
    };
  }

  #serversOf(backend: FoundBackend, listener: ListenerContext): ServerLookup['servers'] {
    const { policy, isPassthrough } = listener;
    const endpoints = this.#endpointsOf(backend, policy?.spec.drain?.onCordon === true);
    if (endpoints === undefined) return 'The backend of this route does not exist.';
    const tls = isPassthrough ? undefined : this.#tlsOf(backend, listener);
    if (tls?.isUnusable === true) return 'The BackendTLSPolicy of this backend cannot be used.';

    const { key, chosen } = this.#choose(backend.ref.namespace, endpoints, listener);
    const bySocket = new Map(
      endpoints.servers.map((endpoint) => [formatSocket(endpoint.ip, endpoint.port), endpoint]),
    );
    const container = policy?.spec.weightPolicy?.container;
    const resources = new Map(
      chosen.map((server) => {
        const endpoint = bySocket.get(server);
        return [
          server,
          endpoint?.resources && findApplicationContainer(endpoint.resources, container, [endpoint.port]),
        ];
      }),
    );
    const weights = this.#pools.weigh(key, policy, resources);
    // Only a cookie leads to a pod that is leaving.
    const hasSessions = policy?.spec.requests?.persistence !== undefined && !isPassthrough;
    const leavingPods = hasSessions
      ? [...bySocket].flatMap(([server, { isLeaving }]) => (isLeaving === true ? [server] : []))
      : [];
    // A user may have disabled all servers of the backend: `Drained` ends their sessions at the drain timeout, and
    // `Quiesced` keeps them.
    const leaving = endpoints.state === 'Drained' ? chosen : leavingPods;
    const pastDrainTimeout = new Set(leaving.filter(this.#hasLeft));
    const isHttp2 = backend.port.appProtocol === 'kubernetes.io/h2c';
    const drainingPods = leavingPods.filter((server) => !pastDrainTimeout.has(server));
    return {
      key,
      name: endpoints.name,
      object: endpoints.object,
      servers: [...chosen.filter((server) => !pastDrainTimeout.has(server)), ...drainingPods].toSorted(),
      weights:
        drainingPods.length === 0
          ? weights
          : { ...weights, ...Object.fromEntries(drainingPods.map((server) => [server, 0])) },
      isDrained: endpoints.state !== undefined,
      isReady: this.#serverChoice.healthy.some(
        (server) => chosen.includes(server) && bySocket.get(server)?.isLastResort !== true,
      ),
      leaving,
      isHttp2,
      needsHttp1WebSockets: isHttp2 && !this.#hasHttp2WebSockets(endpoints.name),
      tls: tls?.line,
    };
  }

  #endpointsOf(backend: FoundBackend, drainsOnCordon: boolean): Endpoints | undefined {
    const { externalName: name } = backend;
    if (name === undefined) return this.#objects.endpointsOf(backend, drainsOnCordon);
    const { endpoints, use } = findDnsServers(
      backend,
      { name, addresses: this.#addressesOf?.(name) },
      this.#objects,
    );
    this.#dnsNames.push(use);
    return endpoints;
  }

  /** Returns undefined if the servers get plaintext. */
  #tlsOf(
    { ref, port }: FoundBackend,
    { clientCertificate }: ListenerContext,
  ): { readonly isUnusable: boolean; readonly line?: string } | undefined {
    const objects = this.#objects;
    const policy = findTlsPolicy(objects.tlsPoliciesOf(objectKey(ref)), { ...ref, port });
    if (policy === undefined && ref.needsTls !== true) return undefined;
    if (policy === undefined && ref.mayBeUnverified === true)
      return { isUnusable: false, line: unverifiedTls };
    // An https URL is verified as a browser would.
    const urlTls =
      ref.isDnsName === true ? ({ hostname: ref.name, caCertificates: 'System' } as const) : undefined;
    const tls =
      policy === undefined ? urlTls : validateTlsPolicy(policy, objects.problemOfCaCertificates).tls;
    const keys = tls?.caCertificates === 'System' ? ['System'] : (tls?.caCertificates ?? []);
    const pem = keys.map((key) => objects.caCertificates(key) ?? '').join('');
    if (tls === undefined || pem === '') return { isUnusable: true };
    const file = caCertificatesFile(pem);
    this.#caCertificates.push([file, pem]);
    if (clientCertificate === undefined) return { isUnusable: false, line: formatBackendTls(tls, file) };
    const clientFile = clientCertificateFile(clientCertificate);
    this.#caCertificates.push([clientFile, clientCertificate]);
    return { isUnusable: false, line: formatBackendTls(tls, file, clientFile) };
  }

  /**
   * Chooses the servers by their health, and returns them with a key that identifies the choice. Gateways get the same
   * key for a backend, unless their policies can lead to different servers or weights.
   */
  #choose(
    namespace: string,
    endpoints: Endpoints,
    listener: ListenerContext,
  ): { readonly key: string; readonly chosen: readonly string[] } {
    const { policy } = listener;
    const { healthCheck, sorryServer, drain } = policy?.spec ?? {};
    const check = endpoints.check ?? checkOf(policy, healthCheck, ['healthCheck']);
    const sorry = this.#sorryGroup(listener, check);
    const isSelective = check !== undefined || sorryServer !== undefined || drain?.onCordon === true;
    const policySuffix =
      policy !== undefined && (isSelective || usesLoadWeights(policy)) ? ` by ${policy.id}` : '';
    const key = `${endpoints.name}${policySuffix}${sorry === undefined ? '' : `, ${sorry.id}`}`;
    const servers = endpoints.servers.filter(({ isLeaving }) => isLeaving !== true);
    const group = { id: key, backend: endpoints.name, namespace, servers, check };
    return { key, chosen: this.#serverChoice.choose(group, sorry, policy?.spec) };
  }

  /** @param inherited the health check of the real servers, which sorry servers use by default */
  #sorryGroup(
    { namespace, port: listenerPort, policy }: ListenerContext,
    inherited: CheckWithOrigin | undefined,
  ): ServerGroup | undefined {
    const { addresses = [], port = listenerPort, healthCheck } = policy?.spec.sorryServer ?? {};
    const servers = addresses
      .map((ip) => ({ ip, port }))
      // A sorry server is left out unless the namespace may use its address and port as a server.
      .filter((server) => this.#objects.mayUseAsServer(namespace, server));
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
  spec: CheckWithOrigin['spec'] | undefined,
  path: readonly string[],
): CheckWithOrigin | undefined {
  return policy && spec && { spec, object: policy.object, path: ['spec', ...path] };
}

/** How a command line names an object. `stats` uses it within a memory limit, so it imports little. */
import { UsageError } from '../command.ts';

/** The words that kubectl takes for each kind, and `vs`. A server is an address, and no kind of Kubernetes. */
export const kindWords: Readonly<Record<string, readonly string[]>> = {
  Service: ['service', 'services', 'svc'],
  VirtualService: ['virtualservice', 'virtualservices', 'lvsvs', 'vs'],
  RealServer: ['realserver', 'realservers', 'lvsrs'],
  Gateway: ['gateway', 'gateways', 'gtw'],
  ListenerSet: ['listenerset', 'listenersets', 'lset'],
  Ingress: ['ingress', 'ingresses', 'ing'],
  HTTPRoute: ['httproute', 'httproutes'],
  GRPCRoute: ['grpcroute', 'grpcroutes'],
  TLSRoute: ['tlsroute', 'tlsroutes'],
  TCPRoute: ['tcproute', 'tcproutes'],
  UDPRoute: ['udproute', 'udproutes'],
  Director: ['director', 'directors', 'lvsdir'],
  AddressPool: ['addresspool', 'addresspools', 'lvspool'],
  Pod: ['pod', 'pods', 'po'],
  Node: ['node', 'nodes', 'no'],
  Server: ['server'],
};

const withoutNamespace: ReadonlySet<string> = new Set(['Director', 'AddressPool', 'Node', 'Server']);

/** `name` is absent only for a director, which is then the only one, or that of this host. */
export interface Subject {
  readonly kind: string;
  readonly namespace: string | undefined;
  readonly name: string | undefined;
}

/** A kind may be followed by its API group. */
export function kindOf(word: string): string | undefined {
  const bare = word.toLowerCase().replace(/\..*/s, '');
  return Object.keys(kindWords).find((kind) => kindWords[kind]?.includes(bare));
}

export function splitSubject(positionals: readonly string[]): readonly string[] {
  return positionals.flatMap((one) => one.split(/[ /]/));
}

/**
 * Reads `KIND/NAME` or `KIND NAME`, where a name may be `NAMESPACE/NAME`. These are the forms that outputs print.
 * @param kinds those that the command takes
 * @param usualKind that of a name without a kind, if the command takes one
 * @throws UsageError
 */
export function parseSubject(
  positionals: readonly string[],
  kinds: readonly string[],
  usualKind?: string,
): Subject {
  const words = splitSubject(positionals);
  const [word] = words;
  const choice = kinds.join(', ').toLowerCase();
  if (word === undefined) throw new UsageError(`name an object as KIND/NAME, with one of ${choice}`);
  const named = kindOf(word);
  // An object may be called "gateway".
  const isName = words.length === 1 ? named !== 'Director' || !kinds.includes(named) : named === undefined;
  const isBare = usualKind !== undefined && positionals.length === 1 && isName;
  const [kind, names] = isBare ? [usualKind, words] : [named, words.slice(1)];
  if (kind === undefined || !(isBare || kinds.includes(kind)))
    throw new UsageError(`${JSON.stringify(word)} is not one of ${choice}`);
  if (names.includes('') || (names.length === 0 && kind !== 'Director'))
    throw new UsageError(`the name of the ${kind} is missing`);
  if (positionals.length > 2 || names.length > (withoutNamespace.has(kind) ? 1 : 2))
    throw new UsageError('name only one object');
  return { kind, namespace: checkNamespace(names.at(-2)), name: names.at(-1) };
}

/** As in kubectl, an empty namespace is none. @throws UsageError */
export function checkNamespace(name = ''): string | undefined {
  if (name === '') return undefined;
  if (/^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/.test(name)) return name;
  throw new UsageError(`"${name}" is not the name of a namespace`);
}

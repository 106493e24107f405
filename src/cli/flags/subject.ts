/** How a command line names an object. `stats` uses it within a memory limit, so it imports little. */
import { isIP } from 'node:net';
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

/** As in kubectl, a kind may be followed by a version, and by its API group or the start of that. */
export function kindOf(word: string): string | undefined {
  const [bare = '', ...rest] = word.toLowerCase().split('.');
  const group = rest.join('.').replace(/^v\d\w*\.?/, '');
  return Object.keys(kindWords).find(
    (kind) => kindWords[kind]?.includes(bare) && groupOf(kind).startsWith(group),
  );
}

function groupOf(kind: string): string {
  if (['Service', 'Pod', 'Node', 'Server'].includes(kind)) return 'core';
  if (kind === 'Ingress') return 'networking.k8s.io';
  return /Gateway|ListenerSet|Route/.test(kind) ? 'gateway.networking.k8s.io' : 'networking.lvs-operator.io';
}

function isAddress(word: string): boolean {
  return [word, word.replace(/^\[?(.*?)\]?:\d+$/, '$1')].some((text) => isIP(text) !== 0);
}

export function splitSubject(positionals: readonly string[]): readonly string[] {
  return positionals.flatMap((one) => one.split(/[ /]/));
}

/**
 * Reads `KIND/NAME` or `KIND NAME`, where a name may be `NAMESPACE/NAME`. These are the forms that outputs print.
 * An address alone is a server.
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
  if (words.length === 1 && kinds.includes('Server') && isAddress(word))
    return { kind: 'Server', namespace: undefined, name: word };
  const named = kindOf(word);
  if (named === undefined && words.length > 1 && kindOf(word.replace(/\..*/s, '')) !== undefined)
    throw new UsageError(`${JSON.stringify(word)} is a kind of another API group`);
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

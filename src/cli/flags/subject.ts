/**
 * Parses the object that a command line names, which is the subject of the command. `stats` uses this file within the
 * memory limit of a director's pod, so it imports little.
 */
import { isIP } from 'node:net';
import { UsageError } from '../command.ts';

/**
 * The words for each kind: those that kubectl accepts, and `vs`. `Server` is no Kubernetes kind; it stands for an IP
 * address.
 */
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

const clusterScopedKinds: ReadonlySet<string> = new Set(['Director', 'AddressPool', 'Node', 'Server']);

/**
 * The object that a command acts on. `name` may be absent only for a director, and then means the only director, or the
 * one on this host.
 */
export interface CommandSubject {
  readonly kind: string;
  readonly namespace: string | undefined;
  readonly name: string | undefined;
}

/**
 * Returns the kind that a word stands for. As in kubectl, the word may be followed by a version, and by its API group
 * or the start of that.
 */
export function parseKindWord(word: string): string | undefined {
  const [kindWord = '', ...rest] = word.toLowerCase().split('.');
  const group = rest.join('.').replace(/^v\d\w*\.?/, '');
  return Object.keys(kindWords).find(
    (kind) => kindWords[kind]?.includes(kindWord) && groupOf(kind).startsWith(group),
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
  return positionals.flatMap((argument) => argument.split(/[ /]/));
}

/**
 * Reads `KIND/NAME` or `KIND NAME`, where a name may be `NAMESPACE/NAME`. These are the forms that outputs print. An
 * address alone is a server.
 * @param kinds the kinds that the command accepts
 * @param defaultKind the kind of a name without one, if the command accepts such a name
 * @throws UsageError
 */
export function parseSubject(
  positionals: readonly string[],
  kinds: readonly string[],
  defaultKind?: string,
): CommandSubject {
  const words = splitSubject(positionals);
  const [word] = words;
  const choice = kinds.join(', ').toLowerCase();
  if (word === undefined) throw new UsageError(`name an object as KIND/NAME, with one of ${choice}`);
  if (words.length === 1 && kinds.includes('Server') && isAddress(word))
    return { kind: 'Server', namespace: undefined, name: word };
  const namedKind = parseKindWord(word);
  if (namedKind === undefined && words.length > 1 && parseKindWord(word.replace(/\..*/s, '')) !== undefined)
    throw new UsageError(`${JSON.stringify(word)} is a kind of another API group`);
  // A single word is a name even if it is also a kind, because an object may be called "gateway". Only "director" can
  // stand alone as a kind.
  const isName =
    words.length === 1 ? namedKind !== 'Director' || !kinds.includes(namedKind) : namedKind === undefined;
  const usesDefaultKind = defaultKind !== undefined && positionals.length === 1 && isName;
  const [kind, names] = usesDefaultKind ? [defaultKind, words] : [namedKind, words.slice(1)];
  if (kind === undefined || !(usesDefaultKind || kinds.includes(kind)))
    throw new UsageError(`${JSON.stringify(word)} is not one of ${choice}`);
  if (names.includes('') || (names.length === 0 && kind !== 'Director'))
    throw new UsageError(`the name of the ${kind} is missing`);
  if (positionals.length > 2 || names.length > (clusterScopedKinds.has(kind) ? 1 : 2))
    throw new UsageError('name only one object');
  return { kind, namespace: checkNamespace(names.at(-2)), name: names.at(-1) };
}

/**
 * Validates the name of a namespace. As in kubectl, an empty name means none.
 * @throws UsageError
 */
export function checkNamespace(name = ''): string | undefined {
  if (name === '') return undefined;
  if (/^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/.test(name)) return name;
  throw new UsageError(`"${name}" is not the name of a namespace`);
}

/** Finds the namespace and kind of the subject: the object that a user has named for `inspect`. */
import { nearestWord } from '#api';
import { ipOf, isGatewayAttachmentKind, type Overview, type RealServerOverview } from '#overview';
import { UsageError, type CommandIo } from '../command.ts';
import { withResolvedNamespace } from '../flags/find-namespace.ts';
import { kindWords, type CommandSubject } from '../flags/subject.ts';
import type { OpenedSource } from '../overview/open-source.ts';
import { findSubject, listGatewayAttachments } from './inspect-subject.ts';

/** Stands for a Service, Gateway or VirtualService in a name without a kind. */
export const anyService = 'service';
/** An object of these kinds is shown in the service that it serves. */
const serverKinds: ReadonlySet<string> = new Set(['RealServer', 'Pod', 'Server']);

/** @returns the subject with its namespace, also if it does not exist. @throws UsageError if it is ambiguous */
export async function locateSubject(
  subject: CommandSubject,
  target: OpenedSource,
  io: CommandIo,
): Promise<CommandSubject> {
  const { kind, name = '' } = subject;
  if (kind === 'Director' || kind === 'AddressPool') return subject;
  const search = async (namespace: string | undefined): Promise<CommandSubject | undefined> => {
    const overview = await target.source.read({
      namespace,
      // The status file of a host lists only a limited number of services, so a host is asked for more than the
      // statuses.
      detail: serverKinds.has(kind) ? 'RealServers' : target.kind === 'host' ? 'Services' : 'Statuses',
      // Routes, Ingresses and ListenerSets attach to a Gateway, and are asked for by name.
      ...(isGatewayAttachmentKind(kind) && { focus: { kind, name, ...(namespace && { namespace }) } }),
    });
    return chooseOne(listMatches(overview, { ...subject, namespace }));
  };
  const subjectAsGiven = { ...subject, namespace: subject.namespace ?? target.namespace ?? 'default' };
  if (target.isAllNamespaces && subject.namespace === undefined)
    return (await search(undefined)) ?? subjectAsGiven;
  // A namespace from the kubeconfig context always needs a search, because `withResolvedNamespace` may fall back on
  // `default`.
  if (kind !== anyService && !serverKinds.has(kind) && target.isContextNamespace !== true)
    return subjectAsGiven;
  const found = await withResolvedNamespace(subject, { target, io }, search);
  if (found === undefined && kind === anyService) rejectMisspeltKind(subject);
  return found ?? subjectAsGiven;
}

function listMatches(overview: Overview, subject: CommandSubject): readonly CommandSubject[] {
  const { kind, namespace, name } = subject;
  const { services, problems } = overview;
  const isSubject = (row: Partial<RealServerOverview>): boolean => {
    const { address = '', podName, object } = row;
    if (kind === 'Server') return address === name || ipOf({ address }) === name;
    return kind === 'Pod' ? podName === name : object?.kind === kind && object.name === name;
  };
  if (kind === anyService || serverKinds.has(kind)) {
    const owners = [
      ...services
        .filter(({ object, virtualServices, realServers }) =>
          kind === anyService
            ? [object.name, ...virtualServices].includes(name ?? '')
            : realServers?.some(isSubject),
        )
        .map(({ object }) => object),
      // A RealServer without endpoints is not among the real servers of any service, so it is found by its problems.
      // One that belongs to no service is returned itself.
      ...problems.flatMap(({ object, service }) => (isSubject({ object }) ? (service ?? object ?? []) : [])),
    ];
    return owners.map((owner) => ({ namespace, ...owner }));
  }
  const objects = [...services.map(({ object }) => object), ...listGatewayAttachments(overview)];
  return (namespace === undefined ? [...new Set(objects.map((object) => object.namespace))] : [namespace])
    .map((objectNamespace) => ({ ...subject, namespace: objectNamespace }))
    .filter((candidate) => findSubject(overview, candidate) !== undefined);
}

function chooseOne(matches: readonly CommandSubject[]): CommandSubject | undefined {
  const namespaces = [...new Set(matches.map(({ namespace }) => namespace))];
  if (namespaces.length > 1)
    throw new UsageError(`it exists in several namespaces; choose one with -n: ${namespaces.join(', ')}`);
  const names = [...new Set(matches.map(({ kind, name }) => `${kind.toLowerCase()}/${name}`))];
  if (names.length > 1) throw new UsageError(`it matches several services; choose one: ${names.join(', ')}`);
  return matches[0];
}

/**
 * Throws for a name that is probably a mistyped kind, or a kind without a name: `gatway/web` was parsed as a namespace
 * and a name, and `gateway` as a name.
 */
function rejectMisspeltKind({ namespace, name = '' }: CommandSubject): void {
  const words = Object.values(kindWords).flat();
  if (namespace === undefined && words.includes(name))
    throw new UsageError(`the name of the ${name} is missing`);
  const nearest = namespace && nearestWord(namespace, words);
  if (nearest !== undefined)
    throw new UsageError(
      `"${namespace}" is not a kind, or a namespace with that service; write KIND/NAME with ${nearest}`,
    );
}

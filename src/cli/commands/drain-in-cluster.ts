/** `drain` and `undrain` in a cluster, where both patch an object. */
import { formatObjectRef } from '#api';
import { LvsError, objectKey, tryParseIpAddress, type IpAddress } from '#base';
import { DrainWatch, type DrainTarget } from '#cluster-overview';
import {
  directorType,
  drainAnnotation,
  livePodSelector,
  nodeType,
  podParser,
  podType,
  realServerType,
} from '#cluster';
import type { KubeObject, ResourceType } from '#kube';
import type { CommandIo } from '../command.ts';
import { withResolvedNamespace } from '../flags/find-namespace.ts';
import type { CommandSubject } from '../flags/subject.ts';
import type { ClusterTarget } from '../flags/view-flags.ts';
import { awaitDrained, readDirectorDrain } from './await-drained.ts';
import { describeDrainResult, parseServerAddress, warnOfServicesWithoutServers } from './drain-server.ts';
import { describeServedNodeAddresses, localClientsRefusedNote, warnBeforeDrain } from './find-successor.ts';

interface ClusterDrain {
  readonly target: ClusterTarget;
  readonly isDrain: boolean;
  readonly reason: string;
  /** Aborts when the user stops waiting. Undefined if the command does not wait for the last connection. */
  readonly waitSignal: AbortSignal | undefined;
  readonly io: CommandIo;
}

const fieldManager = 'lvs-operator-drain';

/** @returns the exit status */
export async function drainInCluster(subject: CommandSubject, drain: ClusterDrain): Promise<number> {
  const { target, isDrain, waitSignal: signal, io } = drain;
  if (subject.kind === 'Director') return drainDirector(subject.name ?? '', drain);
  const changed = await patchSubject(subject, drain);
  if (!isDrain) return 0;
  const watches = changed.map((drained) => new DrainWatch(target.connection, drained));
  try {
    const effects = await Promise.all(watches.map((watch) => watch.readEffects()));
    warnOfServicesWithoutServers(
      effects.flatMap(({ unserved }) => unserved),
      io,
    );
    // A bypass is a way in which the drained pod still gets new clients.
    for (const bypass of new Set(effects.flatMap(({ bypasses }) => bypasses))) io.err(`Warning: ${bypass}\n`);
    if (signal === undefined) return 0;
    const read = async () => {
      const progress = await Promise.all(watches.map((watch) => watch.readProgress()));
      return progress.reduce((first, next) => (first.kind === 'drained' ? next : first));
    };
    const title =
      subject.kind === 'Server'
        ? `Server ${subject.name}`
        : changed.map((drained) => `${drained.kind} ${objectKey(drained)}`).join(', ');
    return await awaitDrained(read, { subject: title, io, signal });
  } finally {
    await Promise.all(watches.map((watch) => watch.close()));
  }
}

async function drainDirector(
  name: string,
  { target: { connection }, isDrain, reason, waitSignal: signal, io }: ClusterDrain,
): Promise<number> {
  if (isDrain) io.err(await warnBeforeDrain(connection, name));
  const spec = { maintenance: isDrain ? { drain: true, reason: reason === '' ? null : reason } : null };
  const { metadata } = await connection.client.mergePatch(directorType, { name }, { spec }, { fieldManager });
  io.out(
    `Director ${name} ${isDrain ? 'drains: it takes no new connections' : 'takes new connections again'}.\n`,
  );
  // `localClientsRefusedNote` tells the user that a drained director also refuses the connections of its own host to VIPs.
  if (isDrain)
    io.out((await describeServedNodeAddresses(connection, name).catch(() => '')) + localClientsRefusedNote);
  if (signal === undefined) return 0;
  const directorDrain = { connection, name, generation: Number(metadata['generation']), signal };
  return awaitDrained(() => readDirectorDrain(directorDrain), { subject: `Director ${name}`, io, signal });
}

function annotationPatch({ isDrain, reason }: ClusterDrain): object {
  return { metadata: { annotations: { [drainAnnotation]: isDrain ? reason : null } } };
}

/** @returns the objects that were patched, at least one */
async function patchSubject(subject: CommandSubject, drain: ClusterDrain): Promise<readonly DrainTarget[]> {
  const { target, isDrain, io } = drain;
  const { client } = target.connection;
  const { kind, name = '' } = subject;
  if (kind === 'Node') {
    await client.mergePatch(nodeType, { name }, annotationPatch(drain), { fieldManager });
    io.out(
      `Node ${name} ${isDrain ? 'drains: real servers on it get no new connections' : 'no longer drains'}.\n`,
    );
    return [{ kind, name }];
  }
  if (kind === 'Server') {
    const ip = parseServerAddress(name);
    // `withResolvedNamespace` tries the namespace that the command line means, and may fall back to `default`.
    const changed = await withResolvedNamespace(subject, drain, (namespace) =>
      patchAddress(ip, namespace, drain),
    );
    if (changed !== undefined) return changed;
    const message = `No RealServer or pod of namespace ${target.namespace ?? 'default'} has the address ${ip}.`;
    throw new LvsError('LVS_CONFIG_INVALID', message, { hint: 'Name its namespace with -n.' });
  }
  const [type, patch] =
    kind === 'Pod'
      ? [podType, annotationPatch(drain)]
      : [realServerType, { spec: { state: isDrain ? 'Drained' : 'Enabled' } }];
  const changed = await withResolvedNamespace(subject, drain, async (namespace) => {
    await client.mergePatch(type, { namespace, name }, patch, { fieldManager });
    return { kind, namespace, name };
  });
  const title = formatObjectRef(changed);
  io.out(kind === 'Pod' || isDrain ? describeDrainResult(title, isDrain) : `${title} is enabled.\n`);
  return [changed];
}

/** Patches the RealServers of a namespace that list the address, or else the pods that have it. */
async function patchAddress(
  ip: IpAddress,
  namespace: string,
  drain: ClusterDrain,
): Promise<readonly DrainTarget[] | undefined> {
  const { target, isDrain, io } = drain;
  const { client } = target.connection;
  const list = async (type: ResourceType, options = {}): Promise<readonly KubeObject[]> =>
    (await client.listPage(type, { ...options, namespace }, {})).items as readonly KubeObject[];
  const isDrainedIp = (text: string): boolean => tryParseIpAddress(text) === ip;
  const changed: DrainTarget[] = [];
  const patch = async (type: ResourceType, name: string, change: object): Promise<void> => {
    const object = { kind: type.kind, namespace, name };
    await client.mergePatch(type, object, change, { fieldManager });
    io.out(describeDrainResult(`Server ${ip} of ${formatObjectRef(object)}`, isDrain));
    changed.push({ ...object, ip });
  };
  for (const { metadata, spec } of await list(realServerType)) {
    const { addresses = [], drainedAddresses: before = [] } = spec as Partial<Record<string, string[]>>;
    if (![...addresses, ...before].some(isDrainedIp)) continue;
    const after = [...before.filter((address) => !isDrainedIp(address)), ...(isDrain ? [ip] : [])];
    // A merge patch replaces the whole list, so it must fail if another user has just changed that.
    await patch(realServerType, metadata.name, {
      metadata: { resourceVersion: metadata.resourceVersion },
      spec: { drainedAddresses: after.length === 0 ? null : after },
    });
  }
  const pods = changed.length > 0 ? [] : (await list(podType, livePodSelector)).map(podParser());
  for (const { name } of pods.filter(({ ips }) => ips.includes(ip)))
    await patch(podType, name, annotationPatch(drain));
  return changed.length > 0 ? changed : undefined;
}

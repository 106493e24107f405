/** `drain server` and `undrain server`, which take out one address. */
import { join } from 'node:path';
import {
  formatErrorForPeople,
  isLvsError,
  LvsError,
  objectKey,
  pause,
  tryParseIpAddress,
  type IpAddress,
} from '../../base/index.ts';
import {
  drainAnnotation,
  livePods,
  podParser,
  podType,
  realServerType,
  type ClusterConnection,
} from '../../cluster/index.ts';
import { systemTimers, type KubeObject, type ResourceType } from '../../kube/index.ts';
import { drainedServersLock, readDrainedServers, writeDrainedServers } from '../../manifests/index.ts';
import { ipOf, type Overview, type RealServerOverview } from '../../overview/index.ts';
import { withFileLock } from '../../restart/index.ts';
import { UsageError, type CommandIo } from '../command.ts';
import { openHostSource } from '../overview/host-source.ts';

interface ServerDrain {
  readonly ip: IpAddress;
  readonly isDrain: boolean;
  readonly io: Pick<CommandIo, 'out' | 'err'>;
}

const intervalMs = 500;
/** How many times to ask whether the drain is applied. */
const attempts = 60;

/** @throws UsageError */
export function parseServerAddress(names: readonly string[]): IpAddress {
  const [text = '', ...rest] = names;
  const ip = tryParseIpAddress(text);
  if (ip !== undefined && rest.length === 0) return ip;
  throw new UsageError('name one IP address without a port, such as "server 198.51.100.11"');
}

/** @param waitSignal aborts when the user stops waiting; undefined unless the command waits for the last connection */
export async function drainServerOnHost(
  { ip, isDrain, io }: ServerDrain,
  stateDirectory: string,
  waitSignal: AbortSignal | undefined,
): Promise<number> {
  const source = openHostSource({ stateDirectory });
  const read = (): Promise<Overview> => source.read({ detail: 'RealServers' });
  const before = await read();
  if (!listDrained(stateDirectory).includes(ip)) requireChange(before, { ip, isDrain });
  try {
    // A rolling update runs this command for several servers at once.
    withFileLock(join(stateDirectory, drainedServersLock), () => {
      const others = listDrained(stateDirectory).filter((one) => one !== ip);
      writeDrainedServers(stateDirectory, isDrain ? [...others, ip] : others);
    });
  } catch (cause) {
    if (isLvsError(cause, 'LVS_CONFIG_INVALID')) throw cause;
    throw failure(`The drain cannot be stored: ${formatErrorForPeople(cause)}.`, 'Run it as root.');
  }
  const has = async (...states: readonly RealServerOverview['state'][]): Promise<boolean> =>
    listRows(await read(), ip).some(({ state }) => states.includes(state));
  const signal = waitSignal ?? new AbortController().signal;
  for (let attempt = 0; isDrain && (await has('Serving')); attempt++) {
    if (attempt === attempts || signal.aborted)
      throw failure('The drain is stored, but not applied yet.', 'See "lvs-operator status".');
    await pause(systemTimers, intervalMs, signal);
  }
  io.out(describeResult(`Server ${ip}`, isDrain));
  const peers = before.directors.slice(1).map(({ name, address = name }) => address);
  if (peers.length > 0) io.out(`This applies to this host only. Run the same on ${peers.join(', ')}.\n`);
  if (waitSignal === undefined) return 0;
  const deadlines = listRows(await read(), ip).flatMap(({ drain }) => drain?.deadline ?? []);
  const latest = deadlines.toSorted().at(-1);
  if (latest !== undefined) io.err(`Waiting for its connections to end, until ${latest} at the latest.\n`);
  while (await has('Serving', 'Draining')) {
    if (signal.aborted) throw failure('Stopped waiting.', 'The server is still draining.');
    await pause(systemTimers, 2 * intervalMs, signal);
  }
  io.out('The drain has ended.\n');
  return 0;
}

/** A running director keeps the drains of an unusable file, so replacing that file would end them. */
function listDrained(stateDirectory: string): readonly IpAddress[] {
  const { value, problem, isForbidden } = readDrainedServers(stateDirectory);
  if (problem === undefined) return value?.addresses ?? [];
  throw isForbidden === true
    ? failure('The list of drained servers cannot be read.', 'Run it as root.')
    : failure(problem, 'Repair that file, or remove it to end all drains of this command.');
}

/** A mistyped address must not pass for a drained server. */
function requireChange(overview: Overview, { ip, isDrain }: Omit<ServerDrain, 'io'>): void {
  if (!isDrain)
    throw failure(
      `No command has drained ${ip} on this host.`,
      'Check "state" and "drainedAddresses" in its RealServer.',
    );
  if (listRows(overview, ip).length > 0) return;
  const [gap] = overview.gaps;
  throw gap === undefined
    ? failure(
        `No real server has the address ${ip}.`,
        '"lvs-operator inspect vs/NAME" lists those of a service.',
      )
    : failure(gap.message, 'Run it as root, while the director runs.');
}

function listRows({ services }: Overview, ip: IpAddress): readonly RealServerOverview[] {
  return services
    .flatMap(({ realServers = [] }) => realServers)
    .filter((row) => row.object?.kind !== 'VirtualService' && ipOf(row) === ip);
}

/** Patches the RealServers of a namespace that list the address, or else the pods that have it. */
export async function drainServerInCluster(
  { ip, isDrain, io }: ServerDrain,
  { client }: Pick<ClusterConnection, 'client'>,
  { namespace, fieldManager }: { readonly namespace: string; readonly fieldManager: string },
): Promise<number> {
  const list = async (type: ResourceType, options = {}): Promise<readonly KubeObject[]> =>
    (await client.listPage(type, { ...options, namespace }, {})).items as readonly KubeObject[];
  const isIt = (text: string): boolean => tryParseIpAddress(text) === ip;
  let patched = 0;
  const patch = async (type: ResourceType, name: string, change: object): Promise<void> => {
    await client.mergePatch(type, { namespace, name }, change, { fieldManager });
    io.out(describeResult(`Server ${ip} of ${type.kind} ${objectKey({ namespace, name })}`, isDrain));
    patched++;
  };
  for (const { metadata, spec } of await list(realServerType)) {
    const { addresses = [], drainedAddresses: before = [] } = spec as Partial<Record<string, string[]>>;
    if (![...addresses, ...before].some(isIt)) continue;
    const after = [...before.filter((one) => !isIt(one)), ...(isDrain ? [ip] : [])];
    // A merge patch replaces the whole list, so it must fail if another user has just changed that.
    await patch(realServerType, metadata.name, {
      metadata: { resourceVersion: metadata.resourceVersion },
      spec: { drainedAddresses: after.length === 0 ? null : after },
    });
  }
  const pods = patched > 0 ? [] : (await list(podType, livePods)).map(podParser());
  for (const { name } of pods.filter(({ ips }) => ips.includes(ip)))
    await patch(podType, name, { metadata: { annotations: { [drainAnnotation]: isDrain ? '' : null } } });
  if (patched > 0) return 0;
  throw failure(
    `No RealServer or pod of namespace ${namespace} has the address ${ip}.`,
    'Name its namespace with -n.',
  );
}

function describeResult(subject: string, isDrain: boolean): string {
  return `${subject} ${isDrain ? 'drains: it gets no new connections' : 'no longer drains'}.\n`;
}

function failure(message: string, hint: string): LvsError {
  return new LvsError('LVS_CONFIG_INVALID', message, { hint });
}

/**
 * A run of `drain server` or `undrain server`, which stop or resume new connections to the real servers with one
 * address.
 */
import { join } from 'node:path';
import { formatObjectRef } from '#api';
import { formatErrorForUser, isLvsError, LvsError, pause, tryParseIpAddress, type IpAddress } from '#base';
import { systemTimers } from '#kube';
import { drainedServersLock, readDrainedServers, writeDrainedServers } from '#manifests';
import { ipOf, type Overview, type RealServerOverview } from '#overview';
import { withFileLock } from '#restart';
import { UsageError, type CommandIo } from '../command.ts';
import { openHostSource } from '../overview/host-source.ts';

interface ServerDrainCommand {
  readonly ip: IpAddress;
  readonly isDrain: boolean;
  readonly io: Pick<CommandIo, 'out' | 'err'>;
}

const intervalMs = 500;
/** How many times to ask whether the drain is applied. */
const maxAttempts = 60;

/** Also takes an address with a port, as `inspect` prints it. @throws UsageError */
export function parseServerAddress(address: string): IpAddress {
  const ip = tryParseIpAddress(ipOf({ address }));
  if (ip !== undefined) return ip;
  throw new UsageError('name one IP address, such as "server 198.51.100.11"');
}

/**
 * Stores the drain or undrain in the state directory, and waits until the director has applied it.
 * @param waitSignal aborts when the user stops waiting; undefined unless the command waits for the last connection
 * @returns the exit status
 */
export async function drainServerOnHost(
  { ip, isDrain, io }: ServerDrainCommand,
  stateDirectory: string,
  waitSignal: AbortSignal | undefined,
): Promise<number> {
  const source = openHostSource({ stateDirectory });
  const read = (): Promise<Overview> => source.read({ detail: 'RealServers' });
  const before = await read();
  if (!listDrained(stateDirectory).includes(ip)) requireDrainable(before, { ip, isDrain });
  try {
    // A rolling update runs this command for several servers at once.
    withFileLock(join(stateDirectory, drainedServersLock), () => {
      const others = listDrained(stateDirectory).filter((address) => address !== ip);
      writeDrainedServers(stateDirectory, isDrain ? [...others, ip] : others);
    });
  } catch (cause) {
    if (isLvsError(cause, 'LVS_CONFIG_INVALID')) throw cause;
    throw commandError(`The drain cannot be stored: ${formatErrorForUser(cause)}.`, 'Run it as root.');
  }
  const hasState = async (...states: readonly RealServerOverview['state'][]): Promise<boolean> =>
    listServersWithIp(await read(), ip).some(({ state }) => states.includes(state));
  const signal = waitSignal ?? new AbortController().signal;
  for (let attempt = 0; isDrain && (await hasState('Serving')); attempt++) {
    if (attempt === maxAttempts || signal.aborted)
      throw commandError('The drain is stored, but not applied yet.', 'See "lvs-operator status".');
    await pause(systemTimers, intervalMs, signal);
  }
  io.out(describeDrainResult(`Server ${ip}`, isDrain));
  if (isDrain) warnOfServicesWithoutServers(findUnservedServices(ip, before, await read()), io);
  // In the overview of a host, the first director is this one.
  const peers = before.directors.slice(1).map(({ name, address = name }) => address);
  if (peers.length > 0) io.out(`This applies to this host only. Run the same on ${peers.join(', ')}.\n`);
  if (waitSignal === undefined) return 0;
  const deadlines = listServersWithIp(await read(), ip).flatMap(({ drain }) => drain?.deadline ?? []);
  const latest = deadlines.toSorted().at(-1);
  if (latest !== undefined) io.err(`Waiting for its connections to end, until ${latest} at the latest.\n`);
  while (await hasState('Serving', 'Draining')) {
    if (signal.aborted) throw commandError('Stopped waiting.', 'The server is still draining.');
    await pause(systemTimers, 2 * intervalMs, signal);
  }
  io.out('The drain has ended.\n');
  return 0;
}

/**
 * Returns the addresses that `drain server` has stored. It throws if the file is unusable: a running director still
 * keeps the drains in it, and replacing the file would end them.
 */
function listDrained(stateDirectory: string): readonly IpAddress[] {
  const { value, problem, isForbidden } = readDrainedServers(stateDirectory);
  if (problem === undefined) return value?.addresses ?? [];
  throw isForbidden === true
    ? commandError('The list of drained servers cannot be read.', 'Run it as root.')
    : commandError(problem, 'Repair that file, or remove it to end all drains of this command.');
}

/**
 * Checks an address that is not drained yet. Throws for an undrain, and if no real server has the address, so that a
 * mistyped address is not reported as drained.
 */
function requireDrainable(overview: Overview, { ip, isDrain }: Omit<ServerDrainCommand, 'io'>): void {
  if (!isDrain)
    throw commandError(
      `No command has drained ${ip} on this host.`,
      'Check "state" and "drainedAddresses" in its RealServer.',
    );
  if (listServersWithIp(overview, ip).length > 0) return;
  // A gap notes something that could not be read, which may be why no server was found.
  const [gap] = overview.gaps;
  throw gap === undefined
    ? commandError(
        `No real server has the address ${ip}.`,
        '"lvs-operator inspect vs/NAME" lists those of a service.',
      )
    : commandError(gap.message, 'Run it as root, while the director runs.');
}

/** Lists the real servers with this address. Sorry servers, which belong to a VirtualService itself, are left out. */
function listServersWithIp(
  { services }: Pick<Overview, 'services'>,
  ip: IpAddress,
): readonly RealServerOverview[] {
  return services
    .flatMap(({ realServers = [] }) => realServers)
    .filter((row) => row.object?.kind !== 'VirtualService' && ipOf(row) === ip);
}

/**
 * Names the services that the drain leaves without a serving server. Each port and each backend of the L7 switch is
 * checked by itself, and a sorry server does not count.
 */
function findUnservedServices(ip: IpAddress, before: Overview, after: Overview): readonly string[] {
  const serviceKeyOf = ({ backend, ipvsService }: RealServerOverview): string => backend ?? ipvsService ?? '';
  const served = new Set(
    after.services
      .flatMap(({ realServers = [] }) => realServers)
      .filter(({ state, object }) => state === 'Serving' && object?.kind !== 'VirtualService')
      .map(serviceKeyOf),
  );
  // The live figures come from the running director. Without them, it is unknown which servers work.
  if (after.gaps.some(({ subject }) => subject === 'live figures')) return [];
  return before.services.flatMap((service) => {
    const unservedKeys = new Set(
      listServersWithIp({ services: [service] }, ip)
        .map(serviceKeyOf)
        .filter((key) => !served.has(key)),
    );
    return unservedKeys.size === 0
      ? []
      : `${formatObjectRef(service.object)} (${[...unservedKeys].join(', ')})`;
  });
}

export function warnOfServicesWithoutServers(services: readonly string[], io: Pick<CommandIo, 'err'>): void {
  for (const service of new Set(services))
    io.err(
      `Warning: ${service} has no real server left for new clients. "lvs-operator undrain" brings one back.\n`,
    );
}

export function describeDrainResult(subject: string, isDrain: boolean): string {
  return `${subject} ${isDrain ? 'drains: it gets no new connections' : 'no longer drains'}.\n`;
}

function commandError(message: string, hint: string): LvsError {
  return new LvsError('LVS_CONFIG_INVALID', message, { hint });
}

import { LvsError, tryParseNumber } from '#base';
import type { BackendSection } from '../configuration/configuration.ts';
import type { MapEntries } from '../configuration/route-map.ts';
import { mapFile } from '../configuration/routing-rules.ts';
import { sendCommand } from './command-socket.ts';
import type { MapEdit } from './map-edits.ts';

/** HAProxy drops a payload that does not fit into its 16 KiB buffer, and version 2.6 does so silently. */
export const maxPayloadBytes = 12_000;

/**
 * Replaces all entries of HAProxy's map of routes (`mapFile`) atomically. They are counted before the commit, because
 * HAProxy may have dropped some.
 * @throws LvsError LVS_SWITCH_UNAVAILABLE
 */
export async function replaceMap(socket: string, entries: MapEntries): Promise<void> {
  const prepared = await sendCommand(socket, `prepare map ${mapFile}`);
  const version = /New version created: (\d+)/.exec(prepared)?.[1];
  if (version === undefined) throw commandError('prepare map', prepared);
  for (const part of splitPayload(entries.map(([key, value]) => `${key} ${value}`))) {
    const response = await sendCommand(socket, `add map @${version} ${mapFile}`, part);
    if (response !== '') throw commandError('add map', response);
  }
  const written = countLines(await sendCommand(socket, `show map @${version} ${mapFile}`));
  if (written !== entries.length)
    throw commandError('add map', `${written} of ${entries.length} entries arrived`);
  const response = await sendCommand(socket, `commit map @${version} ${mapFile}`);
  if (response !== '') throw commandError('commit map', response);
}

/** Whether the map has these entries and no others. */
export async function hasEntries(socket: string, entries: MapEntries): Promise<boolean> {
  const mapListing = await sendCommand(socket, `show map ${mapFile}`);
  // Each line begins with an address in memory.
  const found = new Set(mapListing.split('\n').map((line) => line.slice(line.indexOf(' ') + 1)));
  return (
    countLines(mapListing) === entries.length && entries.every(([key, value]) => found.has(`${key} ${value}`))
  );
}

/**
 * Applies the edits in their order.
 * @throws LvsError LVS_SWITCH_UNAVAILABLE
 */
export async function editMap(socket: string, edits: readonly MapEdit[]): Promise<void> {
  const send = async (command: string, payload?: readonly string[]): Promise<void> => {
    const response = await sendCommand(socket, command, payload);
    if (response !== '') throw commandError(command, response);
  };
  let additions: string[] = [];
  for (const [index, { verb, key, value }] of edits.entries()) {
    if (verb === 'add') additions.push(`${key} ${value}`);
    else await send(verb === 'set' ? `set map ${mapFile} ${key} ${value}` : `del map ${mapFile} ${key}`);
    if (edits[index + 1]?.verb === 'add') continue;
    for (const part of splitPayload(additions)) await send(`add map ${mapFile}`, part);
    additions = [];
  }
}

/**
 * Sends `set` commands. HAProxy confirms only a new address, and is silent about other successes.
 * @throws LvsError LVS_SWITCH_UNAVAILABLE
 */
export async function sendSettings(socket: string, commands: readonly string[]): Promise<void> {
  for (const command of commands) {
    const response = await sendCommand(socket, command);
    if (!/^$|changed|no need to change/.test(response)) throw commandError(command, response);
  }
}

export interface ServerChanges {
  /** The commands that add servers, or replace the server in a slot. */
  readonly additions: readonly string[];
  readonly removals: readonly string[];
}

/**
 * Returns the server in a slot of a backend section of HAProxy's configuration. A slot is a `server` line that can get
 * another address at run time. Both numbers count from 0.
 */
type ServerInSlot = (
  backend: number,
  slot: number,
) => { readonly server: string; readonly weight: number } | undefined;

/**
 * Returns the commands that give each slot its desired server. In-flight requests are not affected.
 * @param before the backend sections that HAProxy has, or a function that returns the server in each of its slots
 */
export function findServerChanges(
  backends: readonly BackendSection[],
  before: readonly BackendSection[] | ServerInSlot,
): ServerChanges {
  const [currentServerOf, knownSections] =
    typeof before === 'function' ? [before, []] : [serversOf(before), before];
  const additions: string[] = [];
  const removals: string[] = [];
  for (const backend of [...backends.keys()].filter((index) => backends[index] !== knownSections[index])) {
    const { slots = [], weights } = backends[backend] ?? {};
    for (const [slot, server] of slots.entries()) {
      const currentServer = currentServerOf(backend, slot);
      if (server === undefined) {
        if (currentServer !== undefined) removals.push(`set server ${nameOf(backend, slot)} state maint`);
        continue;
      }
      const weight = weightOf(server, weights);
      if (currentServer?.server === server && currentServer.weight === weight) continue;
      const name = nameOf(backend, slot);
      const setWeight = `set server ${name} weight ${weight}`;
      if (currentServer?.server === server) {
        // A server is set to weight 0 only after the new servers have been added.
        (weight === 0 ? removals : additions).push(setWeight);
        continue;
      }
      const portSeparator = server.lastIndexOf(':');
      const address = server.slice(0, portSeparator).replace(/^\[|\]$/g, '');
      additions.push(
        // The port is written as an offset (`+8080`), as in the configuration. Only then does HAProxy compare addresses
        // before it reuses a connection, which may lead to the slot's previous server (see `zeroDestinationPort`).
        `set server ${name} addr ${address} port +${server.slice(portSeparator + 1)}`,
        setWeight,
        `set server ${name} state ready`,
      );
    }
  }
  return { additions, removals };
}

/** The servers that HAProxy has when it has these backends. */
function serversOf(backends: readonly BackendSection[]): ServerInSlot {
  return (backend, slot) => {
    const { slots, weights } = backends[backend] ?? {};
    const server = slots?.[slot];
    return server === undefined ? undefined : { server, weight: weightOf(server, weights) };
  };
}

function weightOf(server: string, weights: BackendSection['weights']): number {
  return weights?.[server] ?? 1;
}

function nameOf(backend: number, slot: number): string {
  return `b${backend + 1}/s${slot + 1}`;
}

/** Queries HAProxy for the servers that get requests. The columns are those of version 1 of the output format. */
export async function readServers(socket: string): Promise<ServerInSlot> {
  const state = await sendCommand(socket, 'show servers state');
  const found = new Map(
    state.split('\n').flatMap((line) => {
      const columns = line.split(' ');
      const [, backend, , slot, address = '', operationalState, adminFlags, weight] = columns;
      // Operational state 0 means stopped.
      if (columns.length < 19 || operationalState === '0') return [];
      const host = address.includes(':') ? `[${address}]` : address;
      // Flag 8 means that another program has set `state drain`. The whole slot is then set again, as for a wrong
      // server.
      const server = (Number(adminFlags) & 8) === 0 ? `${host}:${columns[18]}` : '';
      return [[`${backend}/${slot}`, { server, weight: tryParseNumber(weight) ?? -1 }]];
    }),
  );
  return (backend, slot) => found.get(nameOf(backend, slot));
}

function* splitPayload(lines: readonly string[]): Generator<readonly string[]> {
  let part: string[] = [];
  let bytes = 0;
  for (const line of lines) {
    if (bytes + line.length + 1 > maxPayloadBytes && part.length > 0) {
      yield part;
      part = [];
      bytes = 0;
    }
    part.push(line);
    bytes += line.length + 1;
  }
  if (part.length > 0) yield part;
}

function countLines(text: string): number {
  return text === '' ? 0 : text.split('\n').length;
}

export function commandError(operation: string, response: string): LvsError {
  return new LvsError('LVS_SWITCH_UNAVAILABLE', `HAProxy refuses "${operation}": ${response}`, { operation });
}

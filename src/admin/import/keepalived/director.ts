import type { DirectorConfiguration } from '#api';
import { LvsError, compareIpAddresses, tryParseIpAddress, type IpAddress } from '#base';
import type { ImportInput, DeepPartial } from '../importer.ts';
import { behaviourChangeNote, notImportedNote, quote, infoNote, type Note } from '../notes.ts';
import type { LvsTable, TableService } from '../table/table.ts';
import { readSingleHostInstances } from './single-host.ts';
import { integer, seconds, type Statement } from './statement.ts';
import { takeUserNotes } from './unread.ts';
import { readVirtualRouting } from './virtual-routing.ts';
import { readInstances } from './vrrp-instances.ts';

type Settings = DeepPartial<DirectorConfiguration>;
type Options = Pick<ImportInput, 'target' | 'flags'>;

const noFailoverMessage =
  '--directors names one host, so it gets no failover and always holds these addresses. Do not use this for one ' +
  'host of a pair. Stop keepalived before you start the director.';

/**
 * Reads the settings of the host: IPVS timeouts, and the VRRP instances as failover. The result divides the addresses
 * of the VRRP instances into those that virtual servers use (`directorVips`), and `floatingAddresses`, which none uses.
 * It also has the host's address if the host is the only director.
 *
 * Notes tell the user how the result differs from keepalived: `behaviourChangeNote` reports changed behaviour,
 * `notImportedNote` something that is not imported, and `infoNote` only informs.
 * @param flagDirectors the addresses of `--directors`
 */
export function readHostSettings(
  root: Statement,
  services: readonly TableService[],
  options: Pick<Options, 'target'>,
  flagDirectors: readonly IpAddress[] | undefined,
): Pick<LvsTable, 'director' | 'directorVips' | 'floatingAddresses' | 'singleDirector'> {
  const globals = root.readBlocks('global_defs');
  const instances = root.readBlocks('vrrp_instance');
  const timeoutLines = globals.flatMap((block) => block.readAll('lvs_timeouts'));
  const syncLines = [
    ...globals.flatMap((block) => block.readAll('lvs_sync_daemon')),
    ...instances.flatMap((block) => block.readAll('lvs_sync_daemon_interface')),
  ];
  const timeouts = timeoutLines.length === 0 ? undefined : readTimeouts(timeoutLines);
  const [first] = instances;
  if (first === undefined) {
    for (const line of syncLines)
      line.skipWithNote('lvs_sync_daemon. Directors synchronize connections only with failover.');
    if (flagDirectors !== undefined)
      root.notes.push(infoNote(root.at, '--directors has no effect without a vrrp_instance.'));
    const at = timeoutLines[0]?.at;
    return { director: at && { at, configuration: { timeouts }, notes: [] } };
  }
  if (flagDirectors?.length === 1 && flagDirectors[0] !== undefined) {
    const { vips, floating } = readSingleHostInstances(root, services, flagDirectors[0]);
    const virtualRouting = readVirtualRouting(root, {
      adoptAddresses: [...vips, ...floating],
      directors: flagDirectors,
    });
    return {
      directorVips: vips,
      floatingAddresses: floating,
      singleDirector: flagDirectors[0],
      director: {
        at: first.at,
        configuration: { timeouts, virtualRouting },
        notes: [infoNote(first.at, noFailoverMessage), ...instances.flatMap(takeUserNotes)],
      },
    };
  }
  for (const line of syncLines)
    line.skipWithNote(
      `${line.keyword} becomes synchronizeConnections, which chooses its own interface and ID.`,
      infoNote,
    );

  const notes: Note[] = [];
  const { failover: electionSettings, vips, floating } = readInstances(root, services, options.target);
  const fileDirectors = findDirectors(instances);
  const directors = options.target === 'files' ? (flagDirectors ?? fileDirectors) : undefined;
  if (directors === undefined && options.target === 'files') {
    const message =
      'The file does not name all directors. Set failover.directors, or import with --directors. If this host has ' +
      'no partner, give --directors only its own address.';
    notes.push(notImportedNote(first.at, message));
  }
  const failover = {
    directors,
    ...electionSettings,
    advertMilliseconds: readAdvertMs(instances),
    synchronizeConnections: syncLines.length > 0,
  };
  // Routes and rules are not imported for a cluster, whose nodes have their own network configuration. Their statements
  // stay unread, and `takeUserNotes` reports every unread statement to the user.
  const virtualRouting = options.target === 'files' ? readVirtualRouting(root, failover) : undefined;
  return {
    directorVips: vips,
    floatingAddresses: floating,
    director: {
      at: first.at,
      configuration: { timeouts, failover, virtualRouting },
      notes: [...notes, ...instances.flatMap(takeUserNotes)],
    },
  };
}

function readTimeouts(lines: readonly Statement[]): Settings['timeouts'] {
  const fields = new Map([
    ['tcp', 'tcpSeconds'],
    ['tcpfin', 'tcpFinSeconds'],
    ['udp', 'udpSeconds'],
  ]);
  const maxSeconds = 7 * 24 * 3600;
  const timeouts: Record<string, number> = {};
  for (const line of lines) {
    for (let index = 0; index < line.words.length; index += 2) {
      const field = fields.get(line.words[index] ?? '');
      const value = integer(0)(line.words.slice(index + 1), line);
      if (field === undefined || value === undefined)
        line.skipLikeKeepalived('A part of lvs_timeouts is not valid');
      else if (value > maxSeconds)
        line.notes.push(behaviourChangeNote(line.at, `timeouts.${field} is ${maxSeconds}, its maximum.`));
      if (field !== undefined && value) timeouts[field] = Math.min(value, maxSeconds);
    }
  }
  return timeouts;
}

function readSourceAddress(instance: Statement): IpAddress | undefined {
  return instance.readValue(['unicast_src_ip', 'mcast_src_ip'], ([word], line) => line.address(word));
}

/**
 * Returns the addresses of all directors. It is undefined with multicast or without a source address, because the file
 * then lacks some of them.
 */
function findDirectors(instances: readonly Statement[]): readonly IpAddress[] | undefined {
  const lists = instances.map((instance) => {
    const sourceAddress = readSourceAddress(instance);
    const peers = instance.readEntries('unicast_peer').map((line) => line.address(line.keyword));
    return sourceAddress === undefined
      ? []
      : [...new Set([sourceAddress, ...peers])].toSorted(compareIpAddresses);
  });
  return lists.find(({ length }) => length > 1);
}

/** @throws LvsError LVS_CONFIG_INVALID */
export function readDirectorsFlag({ target, flags }: Options): readonly IpAddress[] | undefined {
  const flagValue = flags['directors'];
  if (flagValue === undefined) return undefined;
  const reject = (why: string): LvsError => new LvsError('LVS_CONFIG_INVALID', `--directors ${why}.`);
  if (target === 'cluster')
    throw reject('is for files. In a cluster, the directors are the nodes with their label');
  const words = flagValue.split(',');
  const directors = [...new Set(words.flatMap((word) => tryParseIpAddress(word.trim()) ?? []))];
  if (directors.length < words.length || directors.length > 16)
    throw reject(`must list 1 to 16 different IP addresses, not ${quote(flagValue)}`);
  return directors;
}

function readAdvertMs(instances: readonly Statement[]): number {
  const shortest = instances.reduce(
    (min, instance) => Math.min(min, instance.readValue('advert_int', seconds) ?? 1),
    Infinity,
  );
  const ms = Math.min(Math.max(Math.round(shortest * 100) * 10, 10), 40_950);
  const [first] = instances;
  if (first !== undefined && Math.abs(ms - shortest * 1000) >= 10)
    first.notes.push(behaviourChangeNote(first.at, `advertMilliseconds is ${ms}, its maximum.`));
  return ms;
}

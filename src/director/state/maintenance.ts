import type { DirectorMaintenance } from '#api';
import type { Logger } from '#base';
import type { ProcConnections } from '#ipvs';

/** A maintenance period, during which a director accepts no new clients, as stored in the ledger. */
export interface Maintenance {
  /** The wall-clock time at which it began. */
  readonly sinceMs: number;
  /** The reason that the user gave. */
  readonly reason?: string | undefined;
}

/** How far a director has drained during its maintenance. */
export interface MaintenanceProgress extends Maintenance {
  /** Whether every real server had weight 0 when the connections were counted. Before that, new ones may come. */
  readonly isQuiesced: boolean;
  /** Whether routers still send clients here although the VIPs are withdrawn. */
  readonly isStillRoutedHere: boolean;
  /** Connections of this director's services, including draining ones. */
  readonly connections: ProcConnections;
}

/** The settings in this node's Director object. */
export interface OwnDirectorSpec {
  /** The object's generation, or undefined if there is no object yet. */
  readonly generation: number | undefined;
  /** The requested maintenance, if any. */
  readonly maintenance: DirectorMaintenance | undefined;
}

/**
 * Returns the maintenance that applies from now on. Until it has read its Director object or received a command, a
 * director uses the one in its ledger, so that a restart admits no clients.
 */
export function nextMaintenance(
  ownDirector: OwnDirectorSpec | undefined,
  before: Maintenance | undefined,
  nowMs: number,
): Maintenance | undefined {
  if (ownDirector === undefined) return before;
  const { maintenance } = ownDirector;
  if (maintenance?.drain !== true) return undefined;
  const { reason } = maintenance;
  if (before !== undefined && before.reason === reason) return before;
  return { sinceMs: before?.sinceMs ?? nowMs, ...(reason === undefined ? {} : { reason }) };
}

export function isDrained({ isQuiesced, connections }: MaintenanceProgress): boolean {
  return isQuiesced && connections.active + connections.inactive === 0;
}

/** Returns a sentence such as `In maintenance: new disks.` */
export function describeMaintenance({ reason }: Maintenance): string {
  return reason === undefined ? 'In maintenance.' : `In maintenance: ${reason.replace(/[.!]$/, '')}.`;
}

/** Returns a sentence such as `12 connections are left (9 open, 3 closing).` */
export function describeConnections({
  connections: { active, inactive },
  isStillRoutedHere,
}: Pick<MaintenanceProgress, 'connections' | 'isStillRoutedHere'>): string {
  const total = active + inactive;
  if (total === 0) return 'No connection is left.';
  const left = `${total} ${total === 1 ? 'connection is' : 'connections are'} left (${active} open, ${inactive} closing).`;
  if (!isStillRoutedHere) return left;
  return (
    `${left} Routers still send clients here. Remove static routes to this director, ` +
    'and let its BGP speaker announce lvs0 only.'
  );
}

/** Logs the beginning and the end of a maintenance. */
export function logMaintenance(
  before: Maintenance | undefined,
  after: Maintenance | undefined,
  logger: Logger,
): void {
  if (before !== undefined && after === undefined)
    logger.info('maintenance ends; this director accepts new clients');
  if (before === undefined && after !== undefined)
    logger.info('maintenance begins; this director refuses new clients', { reason: after.reason });
}

import { existsSync, statSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { cleanUp, runClusterDirector, runDirector, type RunningDirector, type StopHooks } from '#director';
import type { Logger } from '#base';
import { isLoopback } from '#http-server';
import { systemTimers } from '#kube';
import type { VipBinding } from '#host-network';
import { returnFreedMemory } from '#netlink';
import type { RestoredTable } from '#restart';
import { warnUnusable } from '#runtime';
import { requireString, type CommandInput, type CommandIo } from '../command.ts';
import type { ObjectSource } from '../flags/object-source.ts';
import { withYamlParser } from '../flags/cluster-flags.ts';
import { directorPort, readListen } from '../flags/listen-flag.ts';
import { handleDrainRequest } from '../process/drain-requests.ts';
import { openLog } from '../process/logger.ts';
import { openLogLevelSocket } from '../process/log-level-socket.ts';
import { netlinkDebugSink } from '../process/netlink-debug.ts';
import { prepareSystemdNotify } from '../process/service-manager.ts';
import { runOrDeferStopHooks } from '../process/stop-hook-process.ts';
import { sizeHeapFor } from '../process/v8-flags.ts';
import { readProtectedConfiguration } from '../flags/read-configuration.ts';
import { systemClock } from '../system-clock.ts';
import { version } from '../version.ts';
import { handleStatsQuery } from './stats-query.ts';
import { handleDirectorWeightsQuery } from './weights-query.ts';

/**
 * The delay before freed memory is returned to the system. By then the first reconcile's state is on disk, and less
 * memory is needed.
 */
const memoryReleaseDelayMs = 10_000;

/** What the command has done before this code was loaded. */
export interface DirectorStartup {
  readonly objectSource: ObjectSource;
  /**
   * Identifies the director's object source and configuration. It is saved with the IPVS table, which only a director
   * with the same origin restores.
   */
  readonly origin: string;
  /** The outcome of restoring the last IPVS table after a reboot. */
  readonly restored: RestoredTable;
  /** Resolves with the signal that stops the process. */
  readonly stopped: Promise<string>;
}

/** Runs the rest of the `director` command, after the last IPVS table is restored. @returns the exit status */
export async function serveAsDirector(
  input: CommandInput,
  io: CommandIo,
  { objectSource, origin, restored, stopped }: DirectorStartup,
): Promise<number> {
  const log = openLog(input, io);
  const { logger } = log;
  const reportReady = prepareSystemdNotify(logger);
  const listen = readListen(
    input,
    objectSource.kind === 'manifests' ? `127.0.0.1:${directorPort}` : `:${directorPort}`,
  );
  if (objectSource.kind === 'manifests' && listen !== undefined && !isLoopback(listen))
    logger.warn('the HTTP endpoint has no access control on this address', {
      listen: input.strings['listen'],
    });
  const stateDirectory = requireString(input, 'state-dir');
  const configurationFile = findRereadable(input.strings['config']);
  const options = {
    stateDirectory,
    configuration: readProtectedConfiguration(input.strings['config']),
    clock: systemClock,
    timers: systemTimers,
    logger,
    version,
    pid: process.pid,
    netlinkDebug: netlinkDebugSink(io),
    listen,
    origin,
    deliverStopHooks: (hooks: StopHooks) =>
      runOrDeferStopHooks(hooks, input.strings['on-stop'] === 'keep', logger),
    restoredVips: await finishRestoring(restored, logger),
  };
  let running: RunningDirector | undefined = undefined;
  const controlSocket = await openLogLevelSocket(
    stateDirectory,
    log,
    systemTimers,
    (line) =>
      handleDrainRequest(line, running) ??
      handleDirectorWeightsQuery(line, running) ??
      handleStatsQuery(line, running),
  );
  const director =
    objectSource.kind === 'manifests'
      ? await runDirector({ ...options, manifestFolder: objectSource.folder, configurationFile })
      : await runClusterDirector({ ...options, ...withYamlParser(objectSource), random: Math.random });
  running = director;
  // Flush now instead of at exit, because a power cut would skip that.
  flushCompileCache();
  // The heap flags change only now, because the code caches of Node.js and of our own modules are valid only for V8's
  // default flags.
  sizeHeapFor('director');
  const cancelMemoryRelease = systemTimers.after(memoryReleaseDelayMs, returnFreedMemory);
  process.on('SIGHUP', () => director.reload());
  reportReady();
  const signal = await stopped;
  cancelMemoryRelease();
  const onStop = input.strings['on-stop'];
  logger.info('stopping', { signal, onStop });
  await director.stop();
  await controlSocket.close();
  if (onStop === 'keep') return 0;
  const isCleanedUp = await cleanUp({ ...options, isDryRun: false, report: (step) => logger.info(step) });
  return isCleanedUp ? 0 : 1;
}

/** Returns the path if the file can be read again for a reload. Standard input and pipes can be read only once. */
function findRereadable(path: string | undefined): string | undefined {
  return path !== undefined && path !== '-' && existsSync(path) && statSync(path).isFile() ? path : undefined;
}

/** @returns the addresses that were bound */
async function finishRestoring(restored: RestoredTable, logger: Logger): Promise<readonly VipBinding[]> {
  switch (restored.outcome) {
    case 'NotNeeded':
      return [];
    case 'Unusable':
      logger.info('the saved table is not used', { reason: restored.reason });
      return [];
    case 'Unreadable':
      warnUnusable(logger, restored.problem);
      return [];
    case 'Restored': {
      const { virtualServices, realServers } = restored;
      const vips = await restored.finish();
      logger.info('the kernel has the table from before the restart', {
        virtualServices,
        realServers,
        addresses: vips.length,
      });
      return vips;
    }
  }
}

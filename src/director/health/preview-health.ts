/**
 * Applies health checks for the command `plan`, which cannot know what the probes of the running director have found.
 */
import { emptyMap } from '#base';
import { firstCheckState, type CheckState } from '#health/pure';
import type { IpvsTable, RealServerKey } from '#ipvs';
import {
  formatEntry,
  isNatServer,
  canTakeOutRefusing,
  takeOutRefusingServers,
  type DesiredState,
} from '#plan';
import { maxProbedPorts, portProbeMs, toPortReply, type ClosedPortsOptions } from './closed-ports.ts';
import { DirectorHealth, createFixedChecker } from './director-health.ts';

/** The servers whose port is closed. It maps `formatEntry` (service and server) to the key of the server alone. */
type RefusingEntries = ReadonlyMap<string, string>;

/**
 * Returns a `DirectorHealth` that sends no probes. As in a director's first reconcile, it infers each server's health
 * from its weight in the kernel.
 * @param refusingEntries the servers with a closed port, which count as healthy but keep their weight of 0
 */
export function previewHealth(
  nowMs: () => number,
  refusingEntries: RefusingEntries = emptyMap,
): DirectorHealth {
  const checkStates = new Map<string, CheckState>();
  // `New` says that a server has only just begun to refuse connections, so that it is not reported yet.
  const refusals = new Map([...refusingEntries.values()].map((name) => [name, 'New'] as const));
  return new DirectorHealth({
    nowMs,
    wallMs: nowMs,
    checker: {
      ...createFixedChecker((entry) => checkStates.get(entry)),
      setChecks: (checks) => {
        for (const { id, start } of checks)
          checkStates.set(
            id,
            firstCheckState(refusingEntries.has(id) ? { kind: 'kept', isUp: true } : start, nowMs()),
          );
      },
    },
    refusing: {
      apply: (desired, caches) =>
        takeOutRefusingServers(desired, { refusals, hasDroppedResets: false }, caches),
      canDropReset: () => Promise.resolve(false),
      close: () => {},
    },
  });
}

/**
 * Finds the NAT servers that a running director has probably set to weight 0 because they refuse connections. Such a
 * server has weight 0 in the kernel although it is declared with more, another server of its service has a higher
 * weight, and a probe finds its port closed.
 */
export async function findRefusingServers(
  declared: DesiredState,
  table: Pick<IpvsTable, 'get'>,
  connect: ClosedPortsOptions['connect'],
): Promise<RefusingEntries> {
  const entries = new Map<string, string>();
  const servers = new Map<string, RealServerKey>();
  for (const [key, service] of declared.services) {
    const observed = [...(table.get(key)?.realServers ?? [])];
    if (!canTakeOutRefusing(service, declared) || observed.every(([, { config }]) => config.weight === 0))
      continue;
    for (const [name, { config }] of observed) {
      const server = config.weight === 0 ? service.realServers.get(name) : undefined;
      if (server === undefined || server.config.weight === 0 || !isNatServer(server)) continue;
      entries.set(formatEntry(key, name), name);
      servers.set(name, server.key);
    }
  }
  const closed = new Set<string>();
  await Promise.all(
    [...servers].slice(0, maxProbedPorts).map(async ([name, { rip, port }]) => {
      if (toPortReply(await connect({ ip: rip, port }, portProbeMs)) === 'Refused') closed.add(name);
    }),
  );
  return new Map([...entries].filter(([, name]) => closed.has(name)));
}

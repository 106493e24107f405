/** The health stage of `plan`, which cannot know what the director's probes have found. */
import { emptyMap } from '#base';
import { firstCheckState, type CheckState } from '#health/pure';
import type { IpvsTable, RealServerKey } from '#ipvs';
import { formatEntry, isNatServer, mayAvoidRefusing, takeOutRefusing, type DesiredState } from '#plan';
import { mostAtOnce, probeMs, toReply, type ClosedPortsOptions } from './closed-ports.ts';
import { DirectorHealth, knownStates } from './director-health.ts';

/** The names of servers, by `formatEntry`. */
type Refusing = ReadonlyMap<string, string>;

/**
 * As in a director's first reconcile, the weights in the kernel are the only evidence of health.
 * @param refusing the servers that count as healthy, but keep their weight of 0
 */
export function previewHealth(nowMs: () => number, refusing: Refusing = emptyMap): DirectorHealth {
  const checkStates = new Map<string, CheckState>();
  const refusals = new Map([...refusing.values()].map((name) => [name, 'New'] as const));
  return new DirectorHealth({
    nowMs,
    wallMs: nowMs,
    checkStates: {
      ...knownStates((entry) => checkStates.get(entry)),
      setChecks: (checks) => {
        for (const { id, beginning } of checks)
          checkStates.set(
            id,
            firstCheckState(refusing.has(id) ? { kind: 'kept', isUp: true } : beginning, nowMs()),
          );
      },
    },
    refusing: {
      apply: (desired, caches) => takeOutRefusing(desired, { refusals, hasDroppedResets: false }, caches),
      mayHide: () => Promise.resolve(false),
      close: () => {},
    },
  });
}

/** Finds the servers that a director may have taken out: others have more than their weight of 0, and their port is closed. */
export async function findRefusing(
  declared: DesiredState,
  table: Pick<IpvsTable, 'get'>,
  connect: ClosedPortsOptions['connect'],
): Promise<Refusing> {
  const entries = new Map<string, string>();
  const servers = new Map<string, RealServerKey>();
  for (const [key, service] of declared.services) {
    const observed = [...(table.get(key)?.realServers ?? [])];
    if (!mayAvoidRefusing(service, declared) || observed.every(([, { config }]) => config.weight === 0))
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
    [...servers].slice(0, mostAtOnce).map(async ([name, { rip, port }]) => {
      if (toReply(await connect({ ip: rip, port }, probeMs)) === 'Refused') closed.add(name);
    }),
  );
  return new Map([...entries].filter(([, name]) => closed.has(name)));
}

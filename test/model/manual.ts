/** What the manual promises in a world. Nothing here looks at the product. */
import { ownPage } from './clients.ts';
import { clock } from './clock.ts';
import { outageSeconds } from './site.ts';
import {
  backupMachine,
  conditionOf,
  isDirect,
  findService,
  ports,
  probedCondition,
  siteMachines,
  reaches,
  type Event,
  type PortName,
  type Server,
  type Service,
  type World,
} from './world.ts';

/** From "Detection time" and "When a director loses its network" in docs/reference/health-checks.md. */
const seconds = { down: 7, up: 4, isolation: 7, nodeRefusal: 30, edit: 5, nodeRules: 3 };
/** From "What happens on a failure" in docs/reference/failover.md, beyond the time to notice. */
const moveSeconds = { l2: 6, routed: 14 };
/** The status is written a second after a change, and a tick takes up to two. */
const slackSeconds = 3;
export const dampingSeconds = ({ method }: Service): number =>
  60 + (method === 'Local' ? seconds.nodeRefusal : seconds.down) + seconds.up;

/** How long an event may take to have its effect. @param world as it is after the event */
export function statedSeconds(event: Event, world: World): number {
  const { directors, services, isRouted } = world;
  const isUneven =
    directors.some(({ isCutOff }) => isCutOff) || services.some(({ servers }) => servers[0]?.machine <= 2);
  const mayMove = directors.length > 1 && (isUneven || 'director' in event);
  return secondsOf(event, world) + (mayMove ? moveSeconds[isRouted ? 'routed' : 'l2'] : 0) + slackSeconds;
}

function secondsOf(event: Event, world: World): number {
  const silent = Object.values(world.conditions).filter((one) => one === 'Silent').length;
  // An isolation that three hosts began lasts while some of them stay silent. A pod is a host of its own.
  const hostsOfMachine = new Set(world.services.map(({ kind }) => kind === 'Pods')).size;
  const mayBeIsolated = silent > 0 && hostsOfMachine * Object.keys(world.conditions).length >= 3;
  const isolation = mayBeIsolated || world.directors.some(({ isCutOff }) => isCutOff) ? seconds.isolation : 0;
  const isLocal = world.services.some(({ method }) => method === 'Local');
  const isRefusing = Object.values(world.conditions).some((one) => one === 'Refusing' || one === 'Closed');
  const isFailing = isolation > 0 || Object.values(world.conditions).some((one) => one !== 'Up');
  const down = isFailing ? (isLocal && isRefusing ? seconds.nodeRefusal : seconds.down) + isolation : 0;
  const checks = Math.max(down, seconds.up) + (isLocal ? seconds.nodeRules : 0);
  if ('restart' in event) return outageSeconds[event.restart] + checks;
  // Repairs back off for up to a minute.
  if (event.meddle === 'Rival') return outageSeconds.Rival + 60;
  return 'become' in event ? checks : Math.max(seconds.edit + 1, checks);
}

/** The health port of a node reports only ready pods that do not terminate. */
const isUncheckedNode = ({ method, servers }: Service, machine: number): boolean =>
  method === 'Local' && servers.some((one) => one.machine === machine && one.state === 'Terminating');

/** Whether a server passes its check on a director, or has none. */
export const passes = (world: World, service: Service, director: number, machine: number): boolean =>
  !service.hasCheck ||
  isUncheckedNode(service, machine) ||
  probedCondition(world, director, machine) === 'Up';

export const works = (world: World, director: number, machine: number): boolean =>
  machine === ownPage || (reaches(world, director, machine) && conditionOf(world, machine) !== 'Closed');

export interface Expected {
  /** The machines that must get new clients. */
  readonly machines: readonly number[];
  /** Whether no new client may fail. A director cannot know of a dead server that it does not check. */
  readonly isFlawless: boolean;
  /** Undefined if the manual leaves it open. */
  readonly isReady: boolean | undefined;
  readonly usesBackup: boolean;
}

/** What a director that holds the VIP does with new clients. */
export function expect(world: World, service: Service, director: number, port?: PortName): Expected {
  const { servers, spec, backup } = service;
  const isUp = ({ machine }: Server) => passes(world, service, director, machine);
  const usable = servers.filter(({ machine }) => !isLeftOut(world, service, director, machine));
  const written = usable.filter(isServing);
  const lastResorts = usable.filter(({ state }) => state === 'Terminating');
  const members = written.length > 0 ? written : lastResorts;
  const up = members.filter(isUp);
  const isPanicking = 100 * up.length < (spec.panicThresholdPercent ?? 0) * members.length;
  const isQuorate = up.length > 0 && up.length >= Math.min(spec.quorum?.minimum ?? 1, members.length);
  const isBackupUp =
    backup === 'Master' || backup === 'Unchecked' || passes(world, service, director, backupMachine);
  const usesBackup = backup !== undefined && !isQuorate && isBackupUp;
  const hasVip = (machine: number) =>
    !isDirect(service) ||
    machine === director ||
    world.isRouted ||
    world.directors[machine - 1]?.hasSidecar !== false;
  const chosen = isPanicking ? members : up.length > 0 ? up : lastResorts.filter(isUp);
  const weighted = usesBackup
    ? [backup === 'Master' ? ownPage : backupMachine]
    : chosen.map((one) => one.machine);
  const isAvoided = (machine: number) =>
    avoidsRefusals(service, port) &&
    reaches(world, director, machine) &&
    conditionOf(world, machine) === 'Closed' &&
    weighted.some((other) => works(world, director, other));
  const machines = weighted.filter((machine) => !isAvoided(machine));
  // A server that has a routed VIP as a director balances its clients again.
  const passesOn = (machine: number) =>
    !(world.isRouted && isDirect(service) && machine !== director && machine <= world.directors.length) ||
    expect(world, service, machine).isFlawless ||
    world.directors[machine - 1].isDrained;
  if (world.directors[director - 1].isDrained)
    return { machines: [], isFlawless: false, isReady: false, usesBackup };
  return {
    machines,
    isFlawless:
      machines.length > 0 &&
      machines.every((machine) => works(world, director, machine) && hasVip(machine) && passesOn(machine)),
    isReady: service.isRejected
      ? false
      : isPanicking || (lastResorts.length > 0 && !up.some(isServing))
        ? undefined
        : isQuorate,
    usesBackup,
  };
}

/** See "A server that refuses connections" in docs/reference/health-checks.md. */
function avoidsRefusals({ method, isTogether, spec }: Service, port: PortName | undefined): boolean {
  const isFree = spec.scheduler.startsWith('w') && spec.persistence === undefined;
  return method === 'NAT' && !isTogether && isFree && (port === 'http' || port === 'https');
}

/**
 * 2 if a director has a server of the service that passes, 1 if only a backup, and otherwise 0.
 * @param isHolder a node without a check counts for the holder of the VIP, which cannot know that it has lost the node
 */
export function rate(world: World, service: Service, director: number, isHolder = false): number {
  const { machines, usesBackup } = expect(world, service, director);
  const isUp = ({ machine, state, weight }: Server) =>
    (state === 'Serving' || machines.includes(machine)) &&
    weight > 0 &&
    !isLeftOut(world, service, director, machine) &&
    passes(world, service, director, machine) &&
    (isHolder || !isUncheckedNode(service, machine) || reaches(world, director, machine));
  if (world.directors[director - 1].isDrained) return -1;
  const up = service.servers.filter(isUp);
  // A terminating pod serves only where the backup fails, so it is no better than that.
  if (up.length > 0) return service.backup === undefined || up.some(isServing) ? 2 : 1;
  return Number(usesBackup);
}

/** See "Use a director as a real server" in docs/guides/virtual-services.md. */
function isLeftOut(world: World, service: Service, director: number, machine: number): boolean {
  const own = service.servers.find((one) => one.machine === director);
  if (!isDirect(service) || own === undefined || machine === director || machine > world.directors.length)
    return false;
  return world.isRouted || (!world.directors[director - 1].hasSidecar && own.state === 'Serving');
}

const machinesOf = ({ servers, backup }: Service): readonly number[] => [
  ...servers.map(({ machine }) => machine),
  ...(backup === undefined || backup === 'Master' ? [] : [backupMachine]),
];

/** Whether a machine of the service fails, or a director does not reach it. */
export function isTouchedByFailure(world: World, service: Service): boolean {
  const isCutOff = world.directors.some((director) => director.isCutOff);
  return machinesOf(service).some(
    (machine) =>
      conditionOf(world, machine) !== 'Up' ||
      (isCutOff && (siteMachines.includes(machine) || machine === backupMachine)) ||
      (isDirect(service) && world.directors[machine - 1]?.hasSidecar === false),
  );
}

/** Whether the table of a service depends on who is master, and a move of the VIPs may be due, which clients notice. */
export const awaitsMove = (world: World, service: Service): boolean =>
  isDirect(service) &&
  service.servers[0]?.machine <= 2 &&
  [1, 2].some((director) => mayYield(world, director));

/** Whether an event changes the objects of a service. */
export const isEditOf = (event: Event, { name }: Service): boolean =>
  name === event.service || name === event.to;

/** Whether the clients of a service must not notice an event, provided that no failure touches the service. */
export function isHarmless(event: Event, before: World, service: Service): boolean {
  if ('meddle' in event) return false;
  // Clients notice "little" of a move, and a drained director refuses them.
  if ('set' in event) return 'isCutOff' in event.set || 'hasSidecar' in event.set;
  return !isEditOf(event, service) || isHarmlessEdit(event, before);
}

/** Whether an edit "interrupts nothing that it leaves in place" (docs/reference/edits.md). */
function isHarmlessEdit(event: Event, before: World): boolean {
  const service = findService(before, event.service);
  // Each director checks a server on another one at its own times.
  if (isDirect(service) && service.servers[0]?.machine <= 2 && !('move' in event)) return false;
  if ('move' in event)
    return service.method === (findService(before, event.to) ?? service).method && service.method !== 'Local';
  if (!('edit' in event)) return event.server?.state !== 'Serving' || service.servers.some(isServing);
  const { method = service.method } = event.edit;
  if (method === 'Local')
    return service.method !== 'Local' || !('name' in event.edit || 'ports' in event.edit);
  return method === service.method || service.method === 'Local';
}

/**
 * Whether a director may rank below the other. "A fault that all directors share, such as a dead real server, moves
 * nothing" ("Who is elected" in docs/reference/failover.md).
 */
export function mayYield(world: World, director: number): boolean {
  const [own, other] = [world.directors[director - 1], world.directors[2 - director]];
  if (own === undefined) return false;
  if (!own.isOn || own.isDrained) return true;
  if (other?.isOn !== true) return false;
  const isWorse = (service: Service) =>
    rate(world, service, director) < rate(world, service, 3 - director) ||
    // "It loses all real servers of a service, and another director has one", if only its own terminating pod.
    (rate(world, service, director) < 2 &&
      isDirect(service) &&
      service.servers.some(({ machine, state }) => machine === 3 - director && state === 'Terminating'));
  // A drained director is no better than one that serves anybody.
  if (other.isDrained)
    return world.services.every((service) => rate(world, service, director) === 0) && Boolean(own.isCutOff);
  return Boolean(own.isCutOff) || world.services.some(isWorse);
}

/** Whether a director that knows only `stale` "loses all real servers of a service, and another director has one". */
export const lagsBehind = (stale: World, world: World, director: number): boolean =>
  [stale, world].every(({ directors }) => directors.length === 2) &&
  stale.services.some((was) => {
    const service = findService(world, was.name);
    return service !== undefined && rate(stale, was, director) < rate(world, service, 3 - director);
  });

/** How long a director may act on objects that have been replaced. See docs/reference/edits.md. */
export const staleSeconds = {
  /** "Source ranges, drains and a weight of 0 apply at once." */
  exclusion: 0.4,
  /** "The directors keep the old servers for up to five seconds." A tick takes up to two. */
  removal: seconds.edit + 2,
};

/** Whether the user has written a machine as a server of the service, and if so, whether it may get new clients. */
export function standingOf(service: Service | undefined, machine: number): 'Absent' | 'Excluded' | 'Allowed' {
  if (machine === ownPage) return service?.backup === 'Master' ? 'Allowed' : 'Absent';
  if (service === undefined || !machinesOf(service).includes(machine)) return 'Absent';
  const server = service.servers.find((candidate) => candidate.machine === machine);
  return server === undefined || isServing(server) || server.state === 'Terminating' ? 'Allowed' : 'Excluded';
}

/** Whether a machine is a terminating pod, which is a last resort, although a server that stays passes its check. */
export const isNeedlessResort = (
  world: World,
  service: Service,
  director: number,
  machine: number,
): boolean =>
  service.servers.some((server) => server.machine === machine && server.state === 'Terminating') &&
  service.servers.some(
    (server) =>
      isServing(server) &&
      !isLeftOut(world, service, director, server.machine) &&
      passes(world, service, director, server.machine),
  );

/** The longest time for which the connections of a removed service drain. */
export function drainSeconds({ spec, ports: names, isTogether }: Service): number {
  const { timeoutSeconds = 300, udpSeconds = 0 } = spec.drain;
  const isUdp = !isTogether && names.every((name) => ports[name].protocol === 'UDP');
  return isUdp ? Math.min(udpSeconds, timeoutSeconds) : timeoutSeconds;
}

const isServing = ({ state, weight }: Server): boolean => state === 'Serving' && weight > 0;

/**
 * For how many seconds a connection is still safe, counted from when this first holds ("Connection draining" in
 * docs/reference/concepts.md, and the exceptions of docs/reference/edits.md).
 * @param service the one that has its port, or else the last that had it
 */
export function safeSeconds(
  world: World,
  service: Service,
  {
    director,
    machine,
    port,
    isServed,
  }: { director: number; machine: number; port: PortName; isServed: boolean },
): number {
  const { spec, hasCheck, isTogether } = service;
  const isUdp = ports[port].protocol === 'UDP';
  const { timeoutSeconds = 300, udpSeconds = 0 } = spec.drain;
  const drain = spec.scheduler === 'dh' ? 0 : isUdp ? Math.min(udpSeconds, timeoutSeconds) : timeoutSeconds;
  const isBackup = machine === ownPage || machine === backupMachine;
  const server = service.servers.find((one) => one.machine === machine);
  // The rules of a group close a port that the user has removed from it.
  if (!isServed && isTogether && findService(world, service.name)?.vip === service.vip) return 0;
  if (!isServed || (isBackup ? service.backup === undefined : server === undefined)) return drain;
  const isChecked = hasCheck && machine !== ownPage && !(isBackup && service.backup === 'Unchecked');
  const grouped = (isTogether ? service.ports : [port]).map((name) => ports[name]);
  const udpPorts = grouped.filter(({ protocol }) => protocol === 'UDP');
  const limits = [];
  if (isChecked && !passes(world, service, director, machine)) {
    const condition = probedCondition(world, director, machine);
    const hasSeveral = udpPorts.length > 1 || udpPorts.some(({ endPort }) => endPort !== undefined);
    const losesFlows = isUdp && (condition === 'Silent' || (condition !== 'Declining' && !hasSeveral));
    const isCutWithFlows = condition === 'Silent' && udpPorts.length > 0;
    limits.push(spec.onFailure === 'Remove' || losesFlows || isCutWithFlows ? 0 : drain);
  }
  const { usesBackup } = expect(world, service, director);
  // With `initialState: Up`, any new server replaces the backup until its first failures.
  if (isBackup && (!usesBackup || service.check.initialState === 'Up'))
    limits.push(spec.onFailure === 'Remove' ? 0 : drain);
  if (server?.state === 'Drained' || isLeftOut(world, service, director, machine)) limits.push(drain);
  if (server?.state === 'Unready') limits.push(isUdp ? 0 : 'timeoutSeconds' in spec.drain ? drain : Infinity);
  if (server?.state === 'Terminating')
    limits.push(Math.min((server.deadlineMs - clock.nowMs) / 1000, isUdp ? drain : Infinity));
  const hasNoWeight = server !== undefined && (!isServing(server) || usesBackup);
  if (hasNoWeight && spec.scheduler === 'dh') limits.push(0);
  return Math.min(...limits);
}

/** "It is also off … beside any other `slowStart`, `persistence`, a weight policy" (docs/reference/scheduling.md). */
export const allowsDamper = ({ spec }: Service): boolean =>
  !spec.slowStart && !spec.persistence && !spec.weightPolicy;

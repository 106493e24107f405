/** What the manual promises in a world. Nothing here looks at the product. */
import { ownPage } from './clients.ts';
import { clock } from './clock.ts';
import { outageSeconds } from './site.ts';
import {
  backupMachine,
  conditionOf,
  isDirect,
  ports,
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
  (reaches(world, director, machine) && conditionOf(world, machine) === 'Up');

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

/** Whether `event` is an edit that "interrupts nothing that it leaves in place" (docs/reference/edits.md). */
export function isHarmless(event: Event, before: World): boolean {
  const service = before.services.find(({ name }) => name === event.service);
  if (event.mishap === 'EmptyList' || event.mishap === 'None') return true;
  if (Object.values(before.conditions).some((one) => one !== 'Up')) return false;
  if (before.directors.some(({ isCutOff, hasSidecar }) => isCutOff || !hasSidecar)) return false;
  if (service === undefined) return 'restart' in event;
  // Each director checks a server on another one at its own times.
  if (isDirect(service) && service.servers[0]?.machine <= 2 && !('move' in event)) return false;
  if ('move' in event)
    return (
      service.method === before.services.find(({ name }) => name === event.to).method &&
      service.method !== 'Local'
    );
  if (!('edit' in event)) return event.server?.state !== 'Serving' || service.servers.some(isServing);
  const { method = service.method } = event.edit;
  if (method === 'Local')
    return service.method !== 'Local' || !('name' in event.edit || 'ports' in event.edit);
  return method === service.method || service.method === 'Local';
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
  if (!isServed && isTogether) return 0;
  if (!isServed || (isBackup ? service.backup === undefined : server === undefined)) return drain;
  const isChecked = hasCheck && machine !== ownPage && !(isBackup && service.backup === 'Unchecked');
  const grouped = (isTogether ? service.ports : [port]).map((name) => ports[name]);
  const udpPorts = grouped.filter(({ protocol }) => protocol === 'UDP');
  const limits = [];
  if (isChecked && !passes(world, service, director, machine)) {
    const condition = reaches(world, director, machine) ? conditionOf(world, machine) : 'Silent';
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

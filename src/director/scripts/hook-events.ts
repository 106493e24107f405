import type { HookEvent, HookSpec } from '#api';
import type { IpAddress } from '#base';
import { vipsByMark, type DesiredState, type HealthMemory } from '#plan';

/** A VRRP instance, virtual service or real server, whose changes of state run hooks. `event` is its present state. */
export interface HookSubject extends Pick<HookSpec, 'port' | 'protocol' | 'rip' | 'ripPort'> {
  readonly name: string;
  readonly event: HookEvent;
  /**
   * Whether hooks also run for the subject's first state, and not only for later changes. A script that sets up the
   * host needs that after a boot.
   */
  readonly runsAtStart: boolean;
  readonly vips: readonly IpAddress[];
  /** The VirtualService, as `namespace/name`. */
  readonly service?: string;
}

/**
 * The state of the VRRP election. Each group is one VRRP instance, and `isMaster` means that this director is its
 * master.
 */
export interface VrrpView {
  readonly groups: readonly {
    readonly virtualRouterId: number;
    readonly vips: readonly IpAddress[];
    readonly isMaster: boolean;
  }[];
  readonly isDecided: boolean;
  /** The VRRP interface, if it has no link. */
  readonly deadVrrpDevice: string | undefined;
}

/**
 * Lists the VRRP instances that have a known state. One that is still being elected is left out, because a hook for
 * Backup may stop the service of a director that is about to be master. `failing` and `untested` are the tracked
 * scripts that fail, and those without a result yet.
 */
export function listInstanceSubjects(
  { groups, isDecided, deadVrrpDevice }: VrrpView,
  { failing, untested }: Readonly<Record<'failing' | 'untested', readonly Pick<HookSpec, 'vip'>[]>>,
): readonly HookSubject[] {
  return groups.flatMap((group) => {
    const affects = ({ vip }: Pick<HookSpec, 'vip'>): boolean =>
      vip === undefined || group.vips.includes(vip);
    if (group.isMaster) return toInstanceSubject(group, 'Master');
    if (deadVrrpDevice !== undefined) return toInstanceSubject(group, 'Fault');
    if (!isDecided || untested.some(affects)) return [];
    return toInstanceSubject(group, failing.some(affects) ? 'Fault' : 'Backup');
  });
}

export function toInstanceSubject(
  { virtualRouterId, vips }: VrrpView['groups'][number],
  event: HookEvent,
): HookSubject {
  return { name: `VRRP instance ${virtualRouterId}`, event, runsAtStart: true, vips };
}

/** Lists the quorum of each virtual service, and its checked real servers. */
export function* listServiceSubjects(declared: DesiredState, health: HealthMemory): Generator<HookSubject> {
  const vipsOfMark = vipsByMark(declared.allocations.marks);
  for (const [name, { key, owner, realServers, isForProbes }] of declared.services) {
    if (isForProbes === true) continue;
    const serviceHealth = health.services.get(name);
    const serviceFields = {
      service: `${owner.namespace}/${owner.name}`,
      ...(key.kind === 'address'
        ? { vips: [key.vip], port: key.port, protocol: key.protocol }
        : { vips: vipsOfMark.get(key.mark) ?? [] }),
    };
    for (const [serverKey, server] of realServers) {
      const isUp = server.check && serviceHealth?.servers.get(serverKey)?.isUp;
      if (isUp === undefined || server.isSorry) continue;
      const { rip, port: ripPort } = server.key;
      const event = isUp ? 'ServerUp' : 'ServerDown';
      yield { ...serviceFields, name: `${serverKey} of ${name}`, event, runsAtStart: false, rip, ripPort };
    }
    const isMet =
      serviceHealth?.isQuorumMet ?? [...realServers.values()].some(({ config }) => config.weight > 0);
    yield { ...serviceFields, name, event: isMet ? 'QuorumUp' : 'QuorumDown', runsAtStart: true };
  }
}

const filters = ['port', 'protocol', 'rip', 'ripPort'] as const;

export function isHookFor(hook: HookSpec, subject: HookSubject): boolean {
  return (
    hook.events.includes(subject.event) &&
    (hook.vip === undefined || subject.vips.includes(hook.vip)) &&
    filters.every((field) => hook[field] === undefined || hook[field] === subject[field])
  );
}

/**
 * Returns the environment of a hook. Every variable is set, if only to an empty string, so that a script's arguments
 * keep their positions when they contain one.
 */
export function buildHookEnvironment(subject: HookSubject): Readonly<Record<string, string>> {
  const { event, vips, port = '', protocol = '', service = '', rip = '', ripPort = '' } = subject;
  return {
    LVS_EVENT: event,
    LVS_STATE: event.replace(/^(?:Server|Quorum)/, '').toUpperCase(),
    LVS_VIP: vips.join(' '),
    LVS_PORT: String(port),
    LVS_PROTOCOL: protocol,
    LVS_SERVICE: service,
    LVS_RIP: rip,
    LVS_RIP_PORT: String(ripPort),
  };
}

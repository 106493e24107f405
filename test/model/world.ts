/** What the user has written and what really works. The judge knows only this. */

export const ports = {
  http: { protocol: 'TCP', port: 80 },
  https: { protocol: 'TCP', port: 443 },
  ftp: { protocol: 'TCP', port: 21 },
  dns: { protocol: 'UDP', port: 53 },
  sip: { protocol: 'UDP', port: 5060 },
  rtp: { protocol: 'UDP', port: 16_384, endPort: 16_400 },
} as const;
export type PortName = keyof typeof ports;

/** Machines 1 and 2 are the directors' hosts. */
export const siteMachines = [3, 4, 5, 6];
export const backupMachine = 7;
export const checkPort = 8081;
export const graceSeconds = 30;
/** The last bytes of the VIPs that services can have. */
export const vips = [101, 102, 103];
/** The only source range that is drawn. It has all clients but `outsider`. */
export const clientRange = '203.0.113.0/24';
export const outsider = '198.18.0.1';

/** `Refusing` closes only the port of the check, and `Declining` answers it with 503. Both still serve clients. */
export type Condition = 'Up' | 'Refusing' | 'Declining' | 'Closed' | 'Silent';

export interface Server {
  readonly machine: number;
  readonly weight: number;
  readonly state: 'Serving' | 'Drained' | 'Unready' | 'Terminating';
  /** When a terminating pod is killed. */
  readonly deadlineMs?: number;
}

export interface Service {
  readonly name: string;
  /** The last byte of its VIP. */
  readonly vip: number;
  readonly ports: readonly PortName[];
  readonly isTogether: boolean;
  readonly method: 'NAT' | 'DR' | 'TUN' | 'Local';
  readonly kind: 'Machines' | 'Pods' | 'HostPods';
  readonly servers: readonly Server[];
  /** `Master` is a sorry server on the VIP itself. */
  readonly backup?: 'RealServer' | 'Unchecked' | 'SorryServer' | 'Master';
  readonly hasCheck: boolean;
  /** Further fields of the VirtualService. */
  readonly spec: Readonly<Record<string, unknown>>;
  /** Further fields of its health check. */
  readonly check: Readonly<Record<string, unknown>>;
  /** Whether its RealServers give port 80 a target port without a name. */
  readonly hasNamelessTarget?: boolean;
  /** Whether its newest version is one that a director rejects. */
  readonly isRejected?: boolean;
  /** What the controller advises for its first pod. */
  readonly advisedWeight?: number;
}

export interface Director {
  readonly isOn: boolean;
  readonly isDrained: boolean;
  /**
   * Whether it reaches none of the `siteMachines`, and with `Wholly` not the backup either. With `FromChecks`, a
   * firewall drops only its health checks.
   */
  readonly isCutOff: boolean | 'Wholly' | 'FromChecks';
  /** Whether it has the VIPs of its own DR and TUN servers on `lo`. */
  readonly hasSidecar: boolean;
}

export interface World {
  readonly isCluster: boolean;
  readonly isRouted: boolean;
  /** Whether another host has the first VIP for some seconds at the start. */
  readonly isVipTaken: boolean;
  /** Whether the pool has lost the VIPs. */
  readonly isPoolShrunk?: boolean;
  /** The machine on which connections pile up, or 0 for none. If it is undefined, no short connections are sent. */
  readonly backlog?: number;
  /** The first is on machine 1. */
  readonly directors: readonly Director[];
  readonly services: readonly Service[];
  readonly conditions: Readonly<Record<number, Condition>>;
}

export type Event =
  | { readonly machines: readonly number[]; readonly become: Condition }
  | { readonly service: string; readonly server: Server }
  | { readonly service: string; readonly remove: number }
  | { readonly service: string; readonly edit: Partial<Service> }
  /** With `split`, the port goes to a new service, which is a copy of the old one with these fields. */
  | {
      readonly service: string;
      readonly move: PortName;
      readonly to: string;
      readonly split?: Partial<Service>;
    }
  | { readonly create: Service }
  | { readonly service: string; readonly delete: true }
  | { readonly director: number; readonly set: Partial<Director> }
  | { readonly director: number; readonly restart: 'Quick' | 'WithoutApi' }
  /** Another program deletes all real servers, once or every second for a while. */
  | { readonly director: number; readonly meddle: 'Once' | 'Rival' }
  | { readonly mishap: 'IptablesFails' | 'EmptyList' | 'PoolShrinks' | 'None'; readonly backlog?: number };

export interface Step {
  readonly event: Event;
  /** The seconds until the next step. `Settle` is the stated time, and `Long` outlasts every drain. */
  readonly wait: number | 'Settle' | 'Long';
  /** Whether open TCP connections send packets meanwhile. */
  readonly isBusy: boolean;
}

export interface History {
  readonly world: World;
  readonly steps: readonly Step[];
}

export const usualDirector: Director = { isOn: true, isDrained: false, isCutOff: false, hasSidecar: true };

export const nodeAddress = (machine: number): string => `192.0.2.${machine}`;
export const podAddress = (machine: number): string => `10.244.${machine}.5`;
export const vipAddress = ({ isRouted }: World, vip: number): string =>
  isRouted ? `198.51.100.${vip}` : `192.0.2.${vip}`;

export const serverAddress = ({ kind }: Service, machine: number): string =>
  kind === 'Pods' ? podAddress(machine) : nodeAddress(machine);

export const conditionOf = ({ conditions }: World, machine: number): Condition => conditions[machine] ?? 'Up';

export const isDirect = ({ method }: Service): boolean => method === 'DR' || method === 'TUN';

/** Whether a packet gets from a director to a machine. */
export function reaches(world: World, director: number, machine: number): boolean {
  if (conditionOf(world, machine) === 'Silent' || world.directors[machine - 1]?.isOn === false) return false;
  const { isCutOff } = world.directors[director - 1];
  if (isCutOff === 'FromChecks') return true;
  return !(machine === backupMachine ? isCutOff === 'Wholly' : isCutOff && siteMachines.includes(machine));
}

/** What the health checks of a director see of a machine. */
export function probedCondition(world: World, director: number, machine: number): Condition {
  const isDropped = world.directors[director - 1].isCutOff === 'FromChecks' && siteMachines.includes(machine);
  return isDropped || !reaches(world, director, machine) ? 'Silent' : conditionOf(world, machine);
}

export function applyEvent(world: World, event: Event, nowMs = 0): World {
  const edit = (change: (service: Service) => Partial<Service>, name = event.service): World => ({
    ...world,
    services: world.services.map((one) => (one.name === name ? { ...one, ...change(one) } : one)),
  });
  if ('become' in event) {
    const changed = Object.fromEntries(event.machines.map((machine) => [machine, event.become]));
    return { ...world, conditions: { ...world.conditions, ...changed } };
  }
  if ('server' in event) {
    const { machine, state } = event.server;
    const deadline = state === 'Terminating' && { deadlineMs: nowMs + 1000 * graceSeconds };
    return edit(({ servers }) => ({
      servers: [
        ...servers.filter((one) => one.machine !== machine),
        { ...event.server, ...deadline },
      ].toSorted((a, b) => a.machine - b.machine),
    }));
  }
  if ('remove' in event)
    return edit(({ servers }) => ({ servers: servers.filter(({ machine }) => machine !== event.remove) }));
  if ('edit' in event) return edit(() => event.edit);
  if ('create' in event) return { ...world, services: [...world.services, event.create] };
  if ('delete' in event)
    return { ...world, services: world.services.filter(({ name }) => name !== event.service) };
  if ('move' in event) {
    const origin = findService(world, event.service);
    // "Add before you remove": the objects of the first service are written first.
    const added = event.split
      ? {
          ...world,
          services: [{ ...origin, ...event.split, name: event.to, ports: [event.move] }, ...world.services],
        }
      : edit((successor) => ({ ports: [...successor.ports, event.move] }), event.to);
    const remaining = origin.ports.filter((name) => name !== event.move);
    return applyEvent(added, { service: event.service, edit: { ports: remaining } });
  }
  if ('backlog' in event) return { ...world, backlog: event.backlog };
  if (event.mishap === 'PoolShrinks') return { ...world, isPoolShrunk: true };
  if (!('set' in event)) return world;
  const directors = [...world.directors];
  directors[event.director - 1] = { ...usualDirector, ...directors[event.director - 1], ...event.set };
  return { ...world, directors };
}

export const findService = ({ services }: World, name: string): Service =>
  services.find((one) => one.name === name);

/** The service that has a port of a VIP, if any. */
export const findOwner = ({ services }: World, vip: number, port: PortName): Service | undefined =>
  services.find((service) => service.vip === vip && service.ports.includes(port));

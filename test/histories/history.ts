/** What can happen to a group of directors, and what is true of them afterwards. Nothing here touches the lab. */
import type { Mistake } from './shop.ts';

export interface SetUp {
  readonly directors: 2 | 3;
  readonly forwarding: 'NAT' | 'sourceNAT' | 'DR' | 'TUN';
  readonly announce: 'L2' | 'spread' | 'routed';
  readonly uplinks: 1 | 2;
  readonly hasFirewall: boolean;
  readonly hasKubeProxy: boolean;
  /** Whether the objects come from an API server with the controller. @default from files */
  readonly isCluster?: boolean;
  /** Whether the site starts without services. */
  readonly isEmpty?: boolean;
  /** The director that has no second uplink. Its default route leads to the first. @default none */
  readonly outsider?: number;
  /** @default 2 */
  readonly servers?: number;
}

/** What can be wrong with one director. */
export const directorFaults = [
  /** Power cut. Only its disk is left. */
  'off',
  /** The director process is killed. keepalived and the kernel go on. */
  'killed',
  /** All processes of the host are stopped. The kernel goes on. */
  'frozen',
  'drained',
  /** The cable of the first uplink, which also carries VRRP, is pulled. */
  'unplugged',
  'second uplink down',
  /** Its port in the servers' network forwards nothing, while the link stays up. */
  'without servers',
] as const;
/** In a cluster, a director can also be cut off from the API server. */
export type DirectorFault = (typeof directorFaults)[number] | 'cut off';

/** A fault of the whole site, or of one host, which is named by its number from 1. */
export type Fault =
  | `director ${number} ${DirectorFault}`
  | `server ${number} down`
  /** Directors do not hear each other, but clients and servers hear all of them. */
  | 'partition'
  | 'second switch off';

export interface Pools {
  readonly isRenamed: boolean;
  readonly hasOtherRanges: boolean;
}

export type Event =
  | { readonly begin: Fault }
  | { readonly end: Fault }
  /** A power cut and a boot. With a late port, the switches forward only some seconds after the director has started. */
  | { readonly reboot: number; readonly hasLatePort: boolean }
  | { readonly killKeepalived: number }
  | { readonly restart: 'the controller' }
  /** Adds or removes the service `extra` in the manifests of all directors. */
  | { readonly edit: 'add' | 'remove' }
  /** Edits both pools. The VIPs are outside the other ranges, and are kept. */
  | { readonly pools: Pools }
  /** Makes a mistake with the service `shop`, or corrects it. The first one adds that service. */
  | { readonly toggle: Mistake }
  /** Long enough for spread VIPs to reach their preferred directors. */
  | { readonly wait: 'a minute' };

/** The laws are judged after each step, and after all faults have ended. The events of a step come a second apart. */
export interface History {
  readonly setUp: SetUp;
  readonly steps: readonly (readonly Event[])[];
}

export type ServiceName = 'web' | 'mail' | 'second' | 'extra' | 'shop';

export const serverNumbers = [1, 2];

/** The faults that are present, and what follows from them for an observer who sees everything. */
export class World {
  readonly setUp: SetUp;
  readonly faults = new Set<Fault>();
  /** Undefined while there is no service `shop`. */
  mistakes: Set<Mistake> | undefined;
  pools: Pools = { isRenamed: false, hasOtherRanges: false };
  #hasExtra = false;

  constructor(setUp: SetUp) {
    this.setUp = setUp;
  }

  get directors(): number[] {
    return [1, 2, 3].slice(0, this.setUp.directors);
  }

  get services(): ServiceName[] {
    if (this.setUp.isEmpty) return [];
    return [
      'web',
      'mail',
      ...(this.setUp.uplinks === 2 ? (['second'] as const) : []),
      ...(this.#hasExtra ? (['extra'] as const) : []),
    ];
  }

  apply(event: Event): void {
    if ('begin' in event) this.faults.add(event.begin);
    if ('end' in event) this.faults.delete(event.end);
    if ('toggle' in event && !(this.mistakes ??= new Set()).delete(event.toggle))
      this.mistakes.add(event.toggle);
    if ('pools' in event) this.pools = event.pools;
    if ('edit' in event) this.#hasExtra = event.edit === 'add';
  }

  has(director: number, ...faults: readonly DirectorFault[]): boolean {
    return faults.some((fault) => this.faults.has(`director ${director} ${fault}`));
  }

  /** Whether its director process works, so that its status counts. */
  isAwake(director: number): boolean {
    return !this.has(director, 'off', 'killed', 'frozen');
  }

  /** The directors whose kernel still forwards, by a table that nobody maintains. */
  get unattended(): number[] {
    return this.directors.filter((director) => this.has(director, 'killed', 'frozen'));
  }

  isRouted(service: ServiceName): boolean {
    return this.setUp.announce === 'routed' && service !== 'second';
  }

  canServe(director: number, service: ServiceName): boolean {
    if (!this.isAwake(director) || this.has(director, 'drained', 'unplugged', 'without servers'))
      return false;
    if (serverNumbers.every((server) => this.faults.has(`server ${server} down`))) return false;
    return (
      service !== 'second' ||
      !(
        director === this.setUp.outsider ||
        this.has(director, 'second uplink down') ||
        this.faults.has('second switch off')
      )
    );
  }
}

/** `director 2 frozen` becomes `['director', 2, 'frozen']`. A fault of the site has no number. */
export function parseFault(fault: Fault): {
  host: number;
  kind: DirectorFault | 'down' | 'partition' | 'second switch off';
} {
  const [, host, kind = fault] = /^(?:director|server) (\d) (.*)$/.exec(fault) ?? [];
  return { host: Number(host), kind: kind as DirectorFault };
}

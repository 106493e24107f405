/** The host of a director: its kernel, and the files that outlive a process. */
import { LvsError } from '#base';
import { vipAddressProtocol } from '#host-network';
import { emptyLedger } from '../../src/director/state/ledger.ts';
import { fakeLink } from '../unit/director/fake-link.ts';
import { clock } from './clock.ts';
import { ModelIpvs } from './ipvs.ts';
import { nodeAddress } from './world.ts';

const ignore = (): void => {};
const links = [{ name: 'eth0', index: 2, isUp: true, hasCarrier: true, hasArp: true, mtu: 9000 }];
/** The kernel gives up an address resolution after this time. */
const resolutionMs = 3000;

export interface Neighbours {
  /** Returns the hardware address of another host that replies for an address. */
  resolve(ip: string, asker: Machine): string | undefined;
}

export class Machine {
  readonly number: number;
  readonly ipvs = new ModelIpvs();
  readonly files = { ledger: emptyLedger, lastGood: undefined, wasIsolated: false };
  addresses: readonly { ip: string; device: string; protocol: number }[] = [];
  rules: object | undefined;
  /** The next write of iptables fails. */
  failsRules = false;
  rulesFailedMs = -Infinity;
  /** The VIPs for which a packet has ever met a wrong route. */
  readonly misrouted = new Set<string>();
  readonly link: object;
  #hasNewAddresses = false;
  readonly #unresolvedMs = new Map<string, number>();
  readonly #claims = new Map<string, string>();

  constructor(number: number, neighbours: Neighbours) {
    this.number = number;
    this.add(nodeAddress(number), 'eth0', { prefixLength: 24 });
    this.link = {
      ...fakeLink,
      ...this.#openAddresses(),
      ...this.#openProbes(neighbours),
      ...this.#openRest(),
    };
  }

  has(ip: string, device?: string): boolean {
    return this.addresses.some((one) => one.ip === ip && (device ?? one.device) === one.device);
  }

  add(ip: string, device: string, more = {}): void {
    if (this.has(ip, device)) return;
    const address = {
      ip,
      device,
      prefixLength: 32,
      family: 'IPv4',
      protocol: 0,
      isTentative: false,
      ...more,
    };
    this.addresses = [...this.addresses, address];
    this.#hasNewAddresses = true;
  }

  remove(ip: string, device: string): void {
    if (!this.has(ip, device)) return;
    this.addresses = this.addresses.filter((one) => one.ip !== ip || one.device !== device);
    this.#hasNewAddresses = true;
  }

  /** Begins an address resolution that gets no reply. */
  lookFor(ip: string): void {
    this.#unresolvedMs.set(ip, clock.nowMs);
  }

  #openAddresses() {
    return {
      observeLinks: () => links,
      observeAddresses: () => [...this.addresses],
      pollAddressesChanged: () => {
        const hasChanged = this.#hasNewAddresses;
        this.#hasNewAddresses = false;
        return hasChanged;
      },
      bindVips: (bindings) => {
        for (const { vip, device } of bindings) this.add(vip, device, { protocol: vipAddressProtocol });
        return fakeLink.bindVips(bindings);
      },
      releaseVips: (bindings) => {
        for (const { vip, device } of bindings) this.remove(vip, device);
        return fakeLink.releaseVips(bindings);
      },
      removeAddresses: (addresses) => addresses.forEach(({ ip, device }) => this.remove(ip, device)),
      setVipLifetime: ignore,
      announceVips: () => new Map(),
    };
  }

  #openProbes(neighbours: Neighbours) {
    const answer = (bindings) =>
      bindings.flatMap((one) => {
        const holder = neighbours.resolve(one.vip, this);
        return holder === undefined ? [] : [[one, holder]];
      });
    return {
      probeForVips: (bindings) => {
        for (const { vip } of bindings) if (neighbours.resolve(vip, this) === undefined) this.lookFor(vip);
      },
      listProbeReplies: (bindings) => new Map(answer(bindings)),
      probeDuplicates: (bindings) =>
        answer(bindings).forEach(([{ vip }, holder]) => this.#claims.set(vip, holder)),
      receiveAddressAnnouncements: (isOurs) => {
        const claims = new Map([...this.#claims].filter(([ip]) => isOurs(ip)));
        this.#claims.clear();
        return claims;
      },
      routes: {
        ...fakeLink.routes,
        listUnresolvedNeighbours: () =>
          [...this.#unresolvedMs].flatMap(([ip, atMs]) => (clock.nowMs - atMs < resolutionMs ? ip : [])),
      },
    };
  }

  #openRest() {
    const { sysctls } = this.ipvs;
    return {
      sysctls: {
        isDefending: () => false,
        read: (paths) => new Map([...paths].map((path) => [path, sysctls.get(path)])),
        apply: (values) => {
          const previous = new Map([...values].map(([path]) => [path, sysctls.get(path) ?? '0']));
          for (const [path, value] of values) sysctls.set(path, value);
          return { previous, error: undefined };
        },
      },
      netfilter: { ...fakeLink.netfilter, reread: () => Promise.resolve() },
      conntrack: {
        assureAdvertEntry: ignore,
        listOpenNatConnections: () => Promise.resolve([]),
        deleteMarked: () => Promise.resolve(false),
      },
      observePacketRules: () => this.rules,
      writePacketRules: (rules) => {
        if (!this.failsRules) return void (this.rules = rules);
        this.failsRules = false;
        this.rulesFailedMs = clock.nowMs;
        throw new LvsError('LVS_NETFILTER_UNAVAILABLE', 'Another program holds the lock of iptables.');
      },
    };
  }
}

import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as fc from 'fast-check';
import type { VirtualAddressSpec } from '#api';
import type { IpAddress } from '#base';
import type { Decisions } from '../../../../src/controller/decide.ts';
import { History } from '../history.ts';

/**
 * Random lives of a small cluster: few names, few addresses and pools that overlap, so that everything meets everything. People,
 * restarts, writes that are lost and backups come in any order. Whatever they do, an address stays with its owner.
 */
const namespaces = ['shop', 'team'] as const;
const directors = ['a', 'b'];

const always = (): boolean => true;

type Spec = Readonly<Record<string, unknown>>;

interface Step {
  readonly take: (world: World) => void;
  /** For a history that fails. */
  readonly [fc.toStringMethod]: () => string;
}

function does(what: string, take: Step['take']): Step {
  return { take, [fc.toStringMethod]: () => what };
}

const addresses = fc.constantFrom(
  undefined,
  [{ pool: 'one' }],
  [{ pool: 'two' }],
  [{}, { pool: 'two' }],
  [{ family: 'IPv6' }],
  [{ pool: 'one', family: 'IPv6' }],
  [{}, { family: 'IPv6' }],
  [{ sharedAs: 'k' }],
  [{ sharedAs: 'k' }],
  [{ sharedAs: 'k' }, { family: 'IPv6', sharedAs: 'k' }],
  ...[0, 1, 2, 3, 4, 5].map((last) => [{ ip: `192.0.2.${last}` }]),
);
const ports = fc.constantFrom(
  [{ port: 80, endPort: 443 }],
  [{ port: 80 }],
  [{ port: 443 }],
  [
    { port: 80, name: 'a' },
    { port: 443, name: 'b' },
  ],
);
const name = fc.record({ namespace: fc.constantFrom(...namespaces), name: fc.constantFrom('a', 'b', 'c') });
const range = fc.constantFrom(
  ['192.0.2.0-192.0.2.2', '2001:db8::1-2001:db8::2'],
  ['192.0.2.3-192.0.2.5'],
  ['192.0.2.1/32'],
  ['192.0.2.0-192.0.2.5', '2001:db8::2'],
);

const pool = fc.record({
  name: fc.constantFrom('one', 'two'),
  range,
  namespaces: fc.constantFrom(['*'], ['shop'], ['team'], []),
  default: fc.boolean(),
  keepReleasedSeconds: fc.constantFrom(0, 60),
});

const steps: readonly (readonly [weight: number, fc.Arbitrary<Step>])[] = [
  [
    8,
    fc
      .record({ name, addresses, ports, isShared: fc.nat(9).map((n) => n === 0), isLeftOut: fc.boolean() })
      .map((wish) => does(`apply ${JSON.stringify(wish)}`, (world) => world.apply(wish))),
  ],
  [3, name.map((which) => does(`delete ${which.namespace}/${which.name}`, (world) => world.remove(which)))],
  [
    4,
    pool.map(({ name: which, range: list, ...more }) =>
      does(`pool ${which} ${list.join()} ${JSON.stringify(more)}`, ({ history }) =>
        history.pool(which, list, more),
      ),
    ),
  ],
  [
    2,
    fc
      .constantFrom('one', 'two')
      .map((which) => does(`delete pool ${which}`, ({ history }) => history.remove('AddressPool', which))),
  ],
  [10, fc.constant(does('decide', (world) => world.decide(always)))],
  [
    4,
    fc.func(fc.boolean()).map((isWritten) =>
      does('decide, and die while writing', (world) => {
        world.decide((id) => isWritten(id));
        world.history.failOver();
      }),
    ),
  ],
  [4, fc.constantFrom(...directors).map((which) => does(`report ${which}`, (world) => world.report(which)))],
  [
    2,
    fc
      .constantFrom(...directors)
      .map((which) => does(`reboot ${which}`, (world) => world.bound.get(which)?.clear())),
  ],
  [
    2,
    fc
      .record({ which: fc.constantFrom(...directors), isReady: fc.boolean() })
      .map(({ which, isReady }) =>
        does(`node ${which} ready ${isReady}`, (world) => world.setReady(which, isReady)),
      ),
  ],
  [
    2,
    fc
      .nat(5)
      .map((last) =>
        does(`another host takes 192.0.2.${last}`, ({ others }) => void others.add(`192.0.2.${last}`)),
      ),
  ],
  [2, fc.constant(does('the other hosts are gone', ({ others }) => others.clear()))],
  [
    2,
    fc
      .constantFrom(1000, 20_000, 61_000)
      .map((ms) => does(`wait ${ms} ms`, ({ history }) => void (history.nowMs += ms))),
  ],
  [1, fc.constant(does('lose statuses', (world) => world.loseStatuses()))],
  [
    1,
    name.map((which) =>
      does(`no version of ${which.namespace}/${which.name} can be read`, (world) =>
        world.makeUnreadable(which),
      ),
    ),
  ],
  [2, fc.nat(9).map((n) => does(`delete record ${n}`, (world) => world.deleteRecord(n)))],
  [2, fc.nat(99).map((n) => does(`restore record ${n}`, (world) => world.restoreRecord(n)))],
  [
    2,
    fc
      .record({ name, last: fc.nat(5) })
      .map(({ name: which, last }) =>
        does(`forge status ${which.namespace}/${which.name} .${last}`, (world) =>
          world.forge(which, `192.0.2.${last}`),
        ),
      ),
  ],
  [1, fc.constant(does('back up', (world) => world.backUp()))],
  [1, fc.boolean().map((has) => does(`restore, statuses ${has}`, (world) => world.restore(has)))],
];

interface Wish {
  readonly name: { readonly namespace: string; readonly name: string };
  readonly addresses: readonly Spec[] | undefined;
  readonly ports: readonly Spec[];
  /** With the other namespace. */
  readonly isShared: boolean;
  /** Whether it goes without an address that no pool has. */
  readonly isLeftOut: boolean;
}

class World {
  readonly history = new History({ comparesParts: false });
  /** Addresses that other hosts have. */
  readonly others = new Set<string>();
  /** What is in the kernel of each director: the namespaces whose VirtualServices it serves, by address. */
  readonly bound = new Map(directors.map((director) => [director, new Map<string, readonly string[]>()]));
  readonly #ready = new Set(directors);
  /** Addresses that each director has reported as those of other hosts. They may be gone by now. */
  readonly #leftToOthers = new Map<string, readonly string[]>();
  /** What each VirtualService asks for, and has been told to have since; by `namespace/name`. */
  #told = new Map<string, { readonly request: string; readonly ips: readonly string[] }>();
  #wishes = new Map<string, string>();
  #unreadable = new Set<string>();
  #restore: ((hasStatuses: boolean) => void) | undefined;
  /** VirtualServices that have ever shared their addresses with other namespaces. */
  readonly #sharing = new Set<string>();
  /** Every record that was ever stored: what old backups contain. */
  readonly #backups: (readonly [ip: string, record: VirtualAddressSpec])[] = [];

  constructor() {
    this.history.pool('one', ['192.0.2.0-192.0.2.5']);
    for (const director of directors) this.report(director);
  }

  /** A director binds what is granted, except for what another host had before. */
  report(director: string): void {
    const before = this.bound.get(director);
    const granted = [...this.#wishes.keys()].map((key) => {
      const [namespace = '', name = ''] = key.split('/');
      return { key, ips: this.#unreadable.has(key) ? [] : this.history.vips(name, namespace) };
    });
    const isBound = (ip: string) => before?.has(ip) === true || !this.others.has(ip);
    const { records } = this.history;
    // A forged status gives no address that another one has on record.
    const served = granted.flatMap(({ key, ips }) =>
      ips
        .filter((ip) => isBound(ip) && records[ip]?.includes(key) === true)
        .map((ip) => ({ ip, namespace: key.split('/')[0] ?? '' })),
    );
    const byIp = Map.groupBy(served, ({ ip }) => ip);
    this.bound.set(
      director,
      new Map([...byIp].map(([ip, list]) => [ip, list.map(({ namespace }) => namespace)])),
    );
    const inUse = [...this.others].map((ip) => ({ ip, bound: this.bound.get(director)?.has(ip) === true }));
    this.#leftToOthers.set(
      director,
      inUse.filter(({ bound }) => !bound).map(({ ip }) => ip),
    );
    this.history.director(director, {
      addressesInUse: inUse,
      refused: granted
        .filter(({ ips }) => !ips.every(isBound))
        .map(({ key }) => ({ object: `VirtualService ${key}`, reason: 'AddressInUse', message: 'x' })),
    });
  }

  /** The kernel of a node that is not ready goes on as before. */
  setReady(director: string, isReady: boolean): void {
    this.history.node(director, isReady);
    if (isReady) this.#ready.add(director);
    else this.#ready.delete(director);
  }

  apply({
    name: { namespace, name: service },
    addresses: asked,
    ports: list,
    isShared,
    isLeftOut,
  }: Wish): void {
    const spec = {
      ...(asked && { addresses: asked }),
      ...(isShared && { shareAddressesWith: ['*'] }),
      ...(asked !== undefined && asked.length > 1 && isLeftOut && { missingAddresses: 'LeaveOut' }),
      ...(list.some((port) => 'endPort' in port) && { portGrouping: 'Together' }),
      ports: list,
    };
    if (isShared) this.#sharing.add(`${namespace}/${service}`);
    this.history.service(service, spec, namespace);
    this.#wishes.set(
      `${namespace}/${service}`,
      `${JSON.stringify(asked ?? null)} ${isLeftOut ? 'LeaveOut' : 'Refuse'}`,
    );
    this.#unreadable.delete(`${namespace}/${service}`);
  }

  remove({ namespace, name: service }: Wish['name']): void {
    const key = `${namespace}/${service}`;
    this.history.remove('VirtualService', key);
    this.#wishes.delete(key);
    this.#told.delete(key);
  }

  makeUnreadable({ namespace, name: service }: Wish['name']): void {
    const key = `${namespace}/${service}`;
    if (!this.#wishes.has(key)) return;
    this.history.makeUnreadable(service, namespace);
    this.history.failOver();
    this.#unreadable.add(key);
  }

  /** While a controller leads. The next one would have only the statuses, which tenants can forge. */
  deleteRecord(n: number): void {
    const ip = [...this.history.storedRecords.keys()][n];
    if (ip === undefined) return;
    this.decide(always);
    this.history.setRecord(ip, undefined);
    this.decide(always);
  }

  /** By `kubectl create`; or by `kubectl apply` over a newer record, while a controller leads. */
  restoreRecord(n: number): void {
    const [ip, record] = this.#backups[n % this.#backups.length] ?? [];
    if (ip === undefined) return;
    const isOverwritten = this.history.storedRecords.has(ip as IpAddress);
    if (isOverwritten) this.decide(always);
    this.history.setRecord(ip, record);
    if (isOverwritten) this.decide(always);
  }

  forge({ namespace, name: service }: Wish['name'], ip: string): void {
    const key = `${namespace}/${service}`;
    if (!this.#wishes.has(key) || this.#unreadable.has(key)) return;
    const ports = [{ protocol: 'TCP', port: 80 }];
    const addresses = [{ ip, since: '2020-01-01T00:00:00Z' }];
    this.history.setStatus('VirtualService', key, { addresses, ports });
  }

  decide(isWritten: (id: string) => boolean): void {
    const decisions = this.history.decide();
    this.#assertKept(decisions);
    assertNoneIsShared(decisions, this.#sharing);
    this.#assertLetGo(decisions);
    this.history.write(decisions, isWritten);
    this.#backups.push(...this.history.storedRecords);
    for (const [key, request] of this.#wishes) {
      const [namespace = '', service = ''] = key.split('/');
      const { acceptance, assignment } = decisions.virtualServices.get(key) ?? {};
      const ips = this.history.vips(service, namespace);
      // A tenant may have guessed the address, and written it into the status himself.
      const isTold =
        ips.join() === (assignment?.addresses ?? []).map(({ ip }) => ip).join() &&
        ips.every((ip) => this.history.records[ip]?.includes(key));
      if (acceptance?.kind === 'accepted' && ips.length > 0 && isTold) this.#told.set(key, { request, ips });
    }
  }

  /**
   * No VirtualService that keeps asking for the same has other addresses than before, unless every director says that another
   * host has one of them, and it was never served there.
   */
  #assertKept({ virtualServices }: Decisions): void {
    for (const [key, { request, ips }] of this.#told) {
      if (this.#wishes.get(key) !== request || this.#unreadable.has(key)) continue;
      const now = virtualServices.get(key)?.assignment?.addresses.map(({ ip }) => ip) ?? [];
      const isKept = (ip: string) =>
        this.#ready.size === 0 ||
        [...this.#ready].some((director) => this.#leftToOthers.get(director)?.includes(ip) !== true) ||
        this.history.isServed(ip, key);
      const kept = ips.filter(isKept);
      // One that was left out may come later.
      const isWhole = kept.length === ips.length && !request.endsWith('LeaveOut');
      if (isWhole) assert.deepEqual(now.toSorted(), ips.toSorted(), key);
      else assert.deepEqual(now.filter((ip) => kept.includes(ip)).toSorted(), kept.toSorted(), key);
    }
  }

  /** No namespace gets an address on which a director still serves another one. */
  #assertLetGo({ virtualServices }: Decisions): void {
    for (const [key, { assignment }] of virtualServices) {
      if (this.#sharing.size > 0 || assignment === undefined) continue;
      const [namespace = ''] = key.split('/');
      for (const { ip } of assignment.addresses)
        for (const [director, bound] of this.bound)
          assert.ok(bound.get(ip)?.includes(namespace) !== false, `${director} serves ${ip} for another one`);
    }
  }

  loseStatuses(): void {
    for (const key of this.#wishes.keys()) this.history.setStatus('VirtualService', key, {});
  }

  backUp(): void {
    const [restore, told, wishes] = [this.history.backUp(), new Map(this.#told), new Map(this.#wishes)];
    this.#restore = (hasStatuses) => {
      restore(hasStatuses);
      this.#told = new Map(told);
      this.#wishes = new Map(wishes);
      this.#unreadable.clear();
    };
  }

  /** Whoever restores a cluster has stopped its directors. */
  restore(hasStatuses: boolean): void {
    this.#restore?.(hasStatuses);
    for (const bound of this.bound.values()) bound.clear();
  }

  end(): void {
    this.others.clear();
    for (const key of this.#wishes.keys()) this.history.remove('VirtualService', key);
    this.history.settle({ directors });
    this.history.nowMs += 3_600_000;
    this.history.settle({ directors });
  }
}

/** No port of an address has two owners, and no address two namespaces. */
function assertNoneIsShared({ virtualServices }: Decisions, sharing: ReadonlySet<string>): void {
  const owners = new Map<string, string>();
  for (const [key, { assignment }] of virtualServices) {
    const [namespace = ''] = key.split('/');
    for (const { ip } of assignment?.addresses ?? []) {
      if (!sharing.has(key)) {
        assert.equal(owners.get(ip) ?? namespace, namespace, `${ip} belongs to one namespace`);
        owners.set(ip, namespace);
      }
      for (const port of assignment?.ports.flatMap(({ port: first, endPort = first }) => [
        ...new Set([first, endPort]),
      ]) ?? []) {
        assert.equal(owners.get(`${ip}:${port}`), undefined, `${ip}:${port} is given once`);
        owners.set(`${ip}:${port}`, key);
      }
    }
  }
}

const step = fc.oneof(...steps.map(([weight, arbitrary]) => ({ weight, arbitrary })));

it('an address stays with its owner in every history, has one owner, and can be given again in the end', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 5, maxLength: 60 }), (history) => {
      const world = new World();
      for (const { take } of history) take(world);
      world.end();
      assert.deepEqual(world.history.records, {}, 'every address is free');
    }),
    { numRuns: 500 },
  );
});

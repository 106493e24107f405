import { defaultQuotas, type Quotas } from '#cluster';
import { hashText } from '../configuration/balancing.ts';
import { Tally, type UseDelta } from '../routes/tally.ts';
import { countSlots, minSlots } from './backend-allocations.ts';
import type { Backend, RuleIdentity } from './backends.ts';

/**
 * Applies the quota of server slots in HAProxy. Every backend has its own copy of the servers of its Service, so a
 * namespace could multiply many backends by many endpoints. Over its quota, its largest backends get only some of their
 * servers. Its routes stay, because an autoscaler must not get a route rejected.
 */
export class ServerQuota {
  /** The server slots that a namespace may have beyond the first eight of each backend. */
  readonly #slots: number;
  readonly #largeBackends = new Tally<{ readonly namespace: string; readonly backend: Backend }>();
  /** The maximum number of servers of each backend that cannot have all its servers, by the backend's key. */
  #caps: ReadonlyMap<string, number> = new Map();
  #capsByNamespace: ReadonlyMap<string, number> = new Map();

  constructor(quotas: Quotas = defaultQuotas) {
    this.#slots = quotas.namespace.serverSlots;
  }

  /** The namespaces that are over their quota, with the maximum number of servers that each of their backends gets. */
  get capsByNamespace(): ReadonlyMap<string, number> {
    return this.#capsByNamespace;
  }

  /** Adds (`step` 1) or removes (-1) a rule's use of a backend. */
  count(backend: Backend, rule: RuleIdentity | undefined, step: UseDelta): void {
    if (rule === undefined || backend.servers.length <= minSlots) return;
    const { namespace } = rule;
    this.#largeBackends.count(`${namespace} ${backend.key}`, { namespace, backend }, step);
  }

  /** @returns the keys of the backends that get another number of servers than before */
  commit(): readonly string[] {
    if (this.#largeBackends.commit().touched.length === 0) return [];
    const [before, caps, capsByNamespace] = [
      this.#caps,
      new Map<string, number>(),
      new Map<string, number>(),
    ];
    for (const [namespace, uses] of Map.groupBy(
      this.#largeBackends.values.values(),
      (use) => use.namespace,
    )) {
      const cap = findCap(
        uses.map(({ backend }) => backend),
        this.#slots,
      );
      if (cap < Infinity) capsByNamespace.set(namespace, cap);
      // A backend that several namespaces share gets the highest of their caps, so that none takes servers from
      // another.
      for (const { backend } of uses) caps.set(backend.key, Math.max(cap, caps.get(backend.key) ?? 0));
    }
    this.#caps = new Map([...caps].filter(([, cap]) => cap < Infinity));
    this.#capsByNamespace = capsByNamespace;
    return [...before.keys(), ...this.#caps.keys()].filter((key) => before.get(key) !== this.#caps.get(key));
  }

  /**
   * Limits a backend to its cap. Each backend begins at another server of the list, so that together they use all
   * servers.
   */
  apply(backend: Backend): Backend {
    const { key, servers, weights } = backend;
    const cap = this.#caps.get(key) ?? Infinity;
    if (servers.length <= cap) return backend;
    const serving = servers.filter((server) => weights?.[server] !== 0);
    const candidates = serving.length > 0 ? serving : servers;
    const start = Math.floor((hashText(key) / 2 ** 32) * candidates.length);
    const chosen = [...candidates.slice(start), ...candidates.slice(0, start)].slice(0, cap);
    return { ...backend, servers: chosen.toSorted() };
  }
}

/** Returns the maximum number of servers that each of these backends can have, or Infinity if all fit. */
function findCap(backends: readonly Backend[], slots: number): number {
  const fits = (cap: number): boolean =>
    backends.reduce(
      (sum, { servers, isHashed }) => sum + countSlots(Math.min(servers.length, cap), isHashed) - minSlots,
      0,
    ) <= slots;
  if (fits(Infinity)) return Infinity;
  let cap = minSlots;
  while (fits(2 * cap)) cap *= 2;
  return cap;
}

import { defaultQuotas, type Quotas } from '#cluster';
import { hashText } from '../configuration/balancing.ts';
import { Tally, type Step } from '../routes/tally.ts';
import { countSlots, fewestSlots } from './backend-allocations.ts';
import type { Backend, RuleName } from './backends.ts';

/**
 * Every backend has its own copy of the servers of its Service, so a namespace could multiply many backends by many
 * endpoints. Over its quota, its largest backends get only some of their servers. Its routes stay, because an
 * autoscaler must not get a route rejected.
 */
export class ServerQuota {
  /** The server slots that a namespace may have beyond the first eight of each backend. */
  readonly #slots: number;
  readonly #large = new Tally<{ readonly namespace: string; readonly backend: Backend }>();
  /** The most servers of the backends that cannot have all, by key. */
  #caps: ReadonlyMap<string, number> = new Map();
  #limited: ReadonlyMap<string, number> = new Map();

  constructor(quotas: Quotas = defaultQuotas) {
    this.#slots = quotas.namespace.serverSlots;
  }

  /** The namespaces that are over their quota, with the most servers that each of their backends gets. */
  get limited(): ReadonlyMap<string, number> {
    return this.#limited;
  }

  count(backend: Backend, rule: RuleName | undefined, step: Step): void {
    if (rule === undefined || backend.servers.length <= fewestSlots) return;
    const { namespace } = rule;
    this.#large.count(`${namespace} ${backend.key}`, { namespace, backend }, step);
  }

  /** @returns the keys of the backends that get another number of servers than before */
  commit(): readonly string[] {
    if (this.#large.commit().touched.length === 0) return [];
    const [before, caps, limited] = [this.#caps, new Map<string, number>(), new Map<string, number>()];
    for (const [namespace, uses] of Map.groupBy(this.#large.values.values(), (use) => use.namespace)) {
      const cap = findCap(
        uses.map(({ backend }) => backend),
        this.#slots,
      );
      if (cap < Infinity) limited.set(namespace, cap);
      // Namespaces may share a backend, and none takes servers from another.
      for (const { backend } of uses) caps.set(backend.key, Math.max(cap, caps.get(backend.key) ?? 0));
    }
    this.#caps = new Map([...caps].filter(([, cap]) => cap < Infinity));
    this.#limited = limited;
    return [...before.keys(), ...this.#caps.keys()].filter((key) => before.get(key) !== this.#caps.get(key));
  }

  /** Each backend begins at another server, so that together they use all. */
  apply(backend: Backend): Backend {
    const { key, servers, weights } = backend;
    const cap = this.#caps.get(key) ?? Infinity;
    if (servers.length <= cap) return backend;
    const serving = servers.filter((server) => weights?.[server] !== 0);
    const pool = serving.length > 0 ? serving : servers;
    const start = Math.floor((hashText(key) / 2 ** 32) * pool.length);
    const chosen = [...pool.slice(start), ...pool.slice(0, start)].slice(0, cap);
    return { ...backend, servers: chosen.toSorted() };
  }
}

/** Returns the most servers that each of these backends can have, or Infinity if all fit. */
function findCap(backends: readonly Backend[], slots: number): number {
  const fits = (cap: number): boolean =>
    backends.reduce(
      (sum, { servers, isHashed }) => sum + countSlots(Math.min(servers.length, cap), isHashed) - fewestSlots,
      0,
    ) <= slots;
  if (fits(Infinity)) return Infinity;
  let cap = fewestSlots;
  while (fits(2 * cap)) cap *= 2;
  return cap;
}

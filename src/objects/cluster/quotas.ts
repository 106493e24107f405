/**
 * The quotas that keep a namespace from starving others on the shared L7 switches (HAProxy).
 *
 * `entries` counts the pairs of hostname and path at each listener, which take memory. `conditions` counts the matches
 * on a method, header, query or regular expression: many requests are tested against all conditions of their Gateway,
 * at a quarter of a microsecond each. `bytes` is the size of filters and conditions; each byte takes up to eight in the
 * state directory. `steps` is the number of backtracking steps that regular expressions can take for each byte of a
 * request, which bounds the time for which one long request can occupy a thread.
 *
 * A backend takes 65 kB with its share of the unused backends that are kept in reserve, a port 190 kB and a server slot
 * (HAProxy's entry for one server) 4.5 kB. The two HAProxy workers of a reload must fit into the chart's memory limit
 * of 1 GiB. The L7 switches reread each certificate and keep it in memory. `addedListeners` and `addedPorts` limit what
 * the ListenerSets of a namespace add to one Gateway.
 */
export const defaultQuotas = {
  namespace: {
    entries: 20_000,
    conditions: 250,
    bytes: 2_000_000,
    steps: 250,
    backends: 3500,
    serverSlots: 32_768,
    ports: 256,
    certificates: 1000,
    addedListeners: 256,
    addedPorts: 16,
  },
  gateway: { conditions: 1000, steps: 1000, certificates: 200, listeners: 1000, ports: 128 },
  total: { entries: 100_000, conditions: 10_000, bytes: 8_000_000, backends: 7000, ports: 1000 },
};

export type Quotas = {
  readonly [Scope in keyof typeof defaultQuotas]: Readonly<(typeof defaultQuotas)[Scope]>;
};

/**
 * Returns the quotas, with the defaults for those that are not configured.
 * @param valueOf gets a name such as `total.ports`, and returns undefined for the default
 */
export function makeQuotas(valueOf: (name: string) => number | undefined): Quotas {
  const scopes = Object.entries(defaultQuotas).map(([scope, defaults]) => [
    scope,
    Object.fromEntries(
      Object.entries(defaults).map(([key, value]) => [key, valueOf(`${scope}.${key}`) ?? value]),
    ),
  ]);
  return Object.fromEntries(scopes) as Quotas;
}

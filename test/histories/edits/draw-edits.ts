import { isDeepStrictEqual } from 'node:util';
import { pickerOf, type Pick } from '../draw-history.ts';
import type { SetUp } from '../history.ts';
import {
  isValid,
  listServed,
  listServers,
  renderObjects,
  servers,
  usualApplication,
  type Application,
} from './application.ts';

export type Step =
  /** The objects that differ are written in this order, and this far apart. @default new ones first, and at once */
  | { readonly edit: Partial<Application>; readonly order?: readonly string[]; readonly gapMs?: number }
  /** A server loses its network. Without a health check, its pod becomes unready. */
  | { readonly fail: number }
  | { readonly recover: number }
  /** A server is removed and switched off, as in a rollout. On hosts, the backup gets that edit long before the master. */
  | { readonly retire: number }
  | { readonly failover: 'drained' | 'off' };

export interface EditHistory {
  readonly setUp: Partial<SetUp>;
  readonly start: Partial<Application>;
  readonly steps: readonly Step[];
}

/** All ports share one check, because a UDP port takes no TCP probe. */
export const check = { tcp: {}, port: 1080 };

/** The same seed gives the same history, until this file changes. Even seeds are in a cluster. */
export function drawEditHistory(seed: number, length = 7): EditHistory {
  const pick = pickerOf(seed);
  const isCluster = seed % 2 === 0;
  const source = isCluster
    ? pick(['podSelector', 'podSelector', 'serviceRef', 'Service', 'addresses'])
    : 'addresses';
  const fields = source === 'Service' ? {} : pick([{}, { healthCheck: check }, { healthCheck: check }]);
  let now = {
    ...usualApplication,
    source,
    fields,
    ports: pick([[1080], [1080, 1514], [1080, 1514]]),
    hasTargetPorts: pick([true, false]),
    isLikeService: seed % 3 === 0,
  };
  let before = now;
  const [failed, retired] = [new Set<number>(), new Set<number>()];
  const listWorking = (one: Application) =>
    listServed(renderObjects(one)).filter((server) => !failed.has(server) && !retired.has(server));
  const drawEdit = (): Step => {
    const spare = servers.filter(
      (one) => !listServers(now).includes(one) && !failed.has(one) && !retired.has(one),
    );
    const next = { ...now, ...pick([before, before, ...listEdits(now, spare, pick)]) };
    const keepsFailures =
      [...failed].every(
        (one) => listServers(next).includes(one) && !next.fields.healthCheck === !now.fields.healthCheck,
      ) &&
      (source !== 'addresses' || listServers(next).every((one) => !retired.has(one)));
    const changed = listChanged(now, next);
    if (!isValid(next) || !keepsFailures || listWorking(next).length === 0 || changed.length === 0)
      return drawEdit();
    const edit = Object.fromEntries(
      Object.entries(next).filter(([key, value]) => !isDeepStrictEqual(now[key], value)),
    );
    [before, now] = [now, next];
    const shuffled = changed.reduce(
      (list, key) => list.toSpliced(pick([...list.keys(), list.length]), 0, key),
      [],
    );
    // Helm and GitOps tools delete last.
    const isDeleted = (key: string) => Number(!renderObjects(next).has(key));
    const order = pick([shuffled, shuffled.toSorted((a, b) => isDeleted(a) - isDeleted(b))]);
    return { edit, order, gapMs: pick([0, 50, 1000]) };
  };
  for (let count = 0; count < 8; count++) drawEdit();
  const start = now;
  const steps = Array.from({ length }, (_, index): Step => {
    const kind =
      index === length - 1
        ? 'failover'
        : pick(['edit', 'edit', 'edit', 'edit', 'fail', 'fail', 'retire', 'failover']);
    const working = listWorking(now);
    const server = pick(working);
    const [down] = failed;
    if (kind === 'failover') return { failover: pick(['drained', 'off'] as const) };
    if (kind === 'fail' && failed.delete(down)) return { recover: down };
    if (kind === 'edit' || working.length < 2) return drawEdit();
    if (kind === 'fail' && (now.fields.healthCheck || source !== 'addresses')) {
      failed.add(server);
      return { fail: server };
    }
    retired.add(server);
    now = withoutServer(now, server);
    return { retire: server };
  });
  return {
    setUp: { isCluster, hasFirewall: pick([false, true]), hasKubeProxy: pick([false, true]) },
    start,
    steps,
  };
}

/** A pod that is deleted needs no edit. */
export function withoutServer(application: Application, server: number): Application {
  if (application.source !== 'addresses') return application;
  const groups = application.groups.map((group) => ({
    ...group,
    servers: group.servers.filter((one) => one !== server),
  }));
  return { ...application, groups: groups.filter((group) => group.servers.length > 0) };
}

export function listChanged(before: Application, after: Application): string[] {
  const [was, is] = [renderObjects(before), renderObjects(after)];
  return [...new Set([...is.keys(), ...was.keys()])].filter(
    (key) => !isDeepStrictEqual(was.get(key), is.get(key)),
  );
}

function listEdits(now: Application, spare: number[], pick: Pick): Partial<Application>[] {
  const [first, ...others] = now.groups;
  const field = (name: string, ...values: unknown[]) => ({
    fields: { ...now.fields, [name]: pick([undefined, ...values]) },
  });
  const group = (edit: object) => ({ groups: [{ ...first, ...edit }, ...others] });
  const ofSeveralObjects = [
    { name: `${now.name}x` },
    { ports: pick([[1080], [1514], [1080, 1514], [1081, 1080], [1080, 1514, 1081]]) },
    { portSuffix: pick(['', '-a', '-b']) },
    group({ name: `${first.name}x` }),
    field('portGrouping', 'Together', 'Together'),
  ];
  const ofServers = [
    group({ servers: spare.slice(0, 2) }),
    group({ servers: [...first.servers, spare[0]] }),
    {
      groups:
        others.length > 0
          ? [first]
          : [first, { name: `${first.name}-canary`, servers: [spare[0]], weight: 1 }],
    },
  ];
  return [
    ...ofSeveralObjects,
    ...ofSeveralObjects,
    ...(spare.length > 0 ? ofServers : []),
    { groups: now.groups.map((one) => ({ ...one, weight: pick([0, 1, 3]) })) },
    { drained: pick([[], [first.servers[0]]]) },
    { hasTargetPorts: !now.hasTargetPorts },
    { vips: 3 - now.vips },
    { forwarding: pick(['sourceNAT', 'NAT', 'DR']) },
    { isRestricted: !now.isRestricted },
    { hasSorryServer: !now.hasSorryServer },
    field('scheduler', 'rr', 'wrr', 'mh', 'sh'),
    field('persistence', { timeoutSeconds: 300 }),
    field('drain', { timeoutSeconds: 0 }, { timeoutSeconds: 3 }, { udpSeconds: 120 }),
    field('drain', { timeoutSeconds: 0 }, { udpSeconds: 120 }),
    field('healthCheck', check, { ...check, intervalSeconds: 5 }, { ...check, initialState: 'Up' }),
    field('onFailure', 'Remove'),
  ];
}

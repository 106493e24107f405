/** The layout of `src`, as ARCHITECTURE.md describes it. */

/**
 * The parts, and the ranks of their folders. A part imports only earlier parts, and a folder only folders of a lower
 * rank. A part with a folder of its own name is that folder.
 */
export const parts: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  lib: { base: 0, runtime: 1, metrics: 1, kube: 1, 'http-server': 2 },
  objects: { api: 1, cluster: 2, manifests: 2, overview: 2 },
  kernel: { netlink: 1, ipvs: 2, 'host-network': 2, capture: 2, restart: 3 },
  balancing: { health: 2, weight: 2, plan: 3, 'load-sources': 3, 'weight-pools': 4 },
  redundancy: { peers: 3, failover: 4, bgp: 4 },
  l7: { gateway: 3, switch: 5 },
  director: { director: 5 },
  controller: { controller: 5 },
  admin: { ui: 3, import: 4, 'cluster-overview': 6, doctor: 6, 'support-bundle': 7 },
  cli: { cli: 8 },
};

export interface Place {
  readonly part: string;
  readonly folder: string;
  /** The folder's path from the repository. */
  readonly root: string;
  /** The rest of the path. */
  readonly inside: readonly string[];
  readonly rank: number | undefined;
}

/** @param file such as `src/balancing/plan/changes/drain.ts` */
export function locate(file: string): Place {
  const names = file.split('/');
  const part = names[1] ?? '';
  const folders = parts[part];
  const depth = folders === undefined || part in folders ? 2 : 3;
  const folder = names[depth - 1] ?? '';
  return {
    part,
    folder,
    root: names.slice(0, depth).join('/'),
    inside: names.slice(depth),
    rank: folders?.[folder],
  };
}

/** Returns the name by which other folders import a file, or undefined if it is no entry file. */
export function entryNameOf(file: string): string | undefined {
  const { folder, inside } = locate(file);
  return { 'index.ts': `#${folder}`, 'pure.ts': `#${folder}/pure` }[inside.join('/')];
}

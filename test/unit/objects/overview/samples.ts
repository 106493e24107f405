import type { DirectorOverview, DirectorStats, Overview, ServiceOverview } from '#overview';

export const readAt = '2026-01-02T03:04:05Z';
const ready = { state: 'Ready', reason: 'Serving', message: '' } as const;

export const refOf = (kind: string, name: string, namespace = 'shop') => ({ kind, namespace, name });

export function directorOf(name: string, more: Partial<DirectorOverview> = {}): DirectorOverview {
  return { name, ...ready, isResponding: true, isInMaintenance: false, conditions: [], ...more };
}

export function serviceOf(kind: string, name: string, more: Partial<ServiceOverview> = {}): ServiceOverview {
  const lists = { addresses: [{ ip: '192.0.2.10' }], ports: ['80/TCP'], conditions: [], directors: [] };
  return { object: refOf(kind, name), ...ready, virtualServices: [name], ...lists, ...more };
}

const empty = { schemaVersion: 1, readAt, problems: [], pools: [], services: [], events: [] } as const;

export function overviewOf(more: Partial<Overview>): Overview {
  return { ...empty, source: { kind: 'Cluster', name: 'test' }, gaps: [], directors: [], ...more };
}

export function statsOf(name: string, more: Partial<DirectorStats>): DirectorStats {
  return { ...empty, director: directorOf(name), ...more };
}

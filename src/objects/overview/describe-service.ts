import type { ServiceOverview } from './overview.ts';

/**
 * Says how directors know that a service serves clients: from real traffic, or from a probe through the VIP. Returns
 * undefined if the service is not ready, or no director reports how it knows.
 */
export function describeServingProof({
  state,
  directors,
}: Pick<ServiceOverview, 'state' | 'directors'>): string | undefined {
  const proofs = new Set(directors.map(({ provenBy }) => provenBy));
  if (state !== 'Ready') return undefined;
  if (proofs.has('Traffic')) return 'by clients that were served';
  if (proofs.has('Probe')) return 'by a probe through the VIP';
  return proofs.has('None') ? 'not yet, neither by a client nor by a probe' : undefined;
}

/** Returns a forwarding method, and for NAT whether it has SNAT, if that is known. */
export function describeForwarding(
  method: string | undefined,
  { sourceNAT }: Pick<ServiceOverview, 'sourceNAT'>,
): string | undefined {
  if (method !== 'NAT' || sourceNAT === undefined) return method;
  return sourceNAT ? 'NAT with SNAT' : 'NAT without SNAT';
}

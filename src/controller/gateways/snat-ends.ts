import { readVirtualServiceStatus, type VirtualServiceResource } from '#api';
import { isEqualJson, type Clock, type ObjectKey } from '#base';
import { maxEditMs } from '#plan';

interface Forwarding {
  /** Whether the Gateway asks to keep client addresses. */
  readonly isAsked: boolean;
  /** Whether the L7 switches have been told that it does. */
  readonly isPublished: boolean;
  readonly virtualService: VirtualServiceResource | undefined;
  /** The spec that this VirtualService should have. */
  readonly wanted: unknown;
}

/**
 * Tells when no director gives the new clients of a Gateway SNAT any more. Before that, a denylist would see a director
 * and admit everybody. Directors report a new method as programmed while they still bridge the edit with the old servers.
 */
export class SnatEnds {
  readonly #clock: Clock;
  readonly #programmedAtMs = new Map<ObjectKey, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @returns also the delay until the next evaluation, if only time is missing */
  evaluate(
    gateway: ObjectKey,
    { isAsked, isPublished, virtualService, wanted }: Forwarding,
  ): { readonly keepsClients: boolean; readonly waitMs?: number } {
    if (!isAsked) this.forget(gateway);
    if (!isAsked || isPublished || virtualService === undefined) return { keepsClients: isAsked };
    const nowMs = this.#clock.monotonicMs();
    const sinceMs =
      this.#programmedAtMs.get(gateway) ?? (isProgrammed(virtualService, wanted) ? nowMs : undefined);
    if (sinceMs === undefined) return { keepsClients: false };
    this.#programmedAtMs.set(gateway, sinceMs);
    const waitMs = sinceMs + maxEditMs - nowMs;
    return waitMs > 0 ? { keepsClients: false, waitMs } : { keepsClients: true };
  }

  forget(gateway: ObjectKey): void {
    this.#programmedAtMs.delete(gateway);
  }
}

function isProgrammed(virtualService: VirtualServiceResource, wanted: unknown): boolean {
  const { observedGeneration, counts, conditions } = readVirtualServiceStatus(virtualService);
  return (
    isEqualJson(virtualService.spec, wanted) &&
    observedGeneration === virtualService.metadata.generation &&
    (counts?.programmed ?? 0) > 0 &&
    !conditions.some(({ type, reason }) => type === 'Programmed' && reason === 'DirectorsPending')
  );
}

import { cacheSlot, isEqualJson, keepIfEqual, type Caches } from '#base';
import { isInterceptMark, type PortSpan } from '#host-network/pure';
import type { IpvsTable, ObservedVirtualService } from '#ipvs/pure';
import type { Allocations, DesiredState, DesiredVirtualService } from '../types.ts';

/** A service as it is desired and as the kernel has it. One of the two may be missing. */
export interface ServicePair {
  readonly desired: DesiredVirtualService | undefined;
  readonly observed: ObservedVirtualService | undefined;
  /** The ports of a service with a firewall mark. */
  readonly markPorts?: readonly PortSpan[];
}

type Marks = Pick<Allocations, 'marks'>;

const lastMarks = cacheSlot<Allocations['marks']>(isEqualJson);

/** Joins the desired services with those in the kernel, by key. */
export function pairServices(
  { services, table, marks }: Marks & Pick<DesiredState, 'services'> & { readonly table: IpvsTable },
  caches: Caches,
): ReadonlyMap<string, ServicePair> {
  const pairs = caches.join(toPair, [services, table]);
  const byMark = caches.memo(groupByMark, caches.keep(lastMarks, marks), {});
  return caches.join(withMarkPorts, [pairs, caches.map(spansOfMark, caches.map(markOf, pairs), { byMark })]);
}

/** The ports that clients connect to. */
export function listClientPortSpans({ desired, observed, markPorts = [] }: ServicePair): readonly PortSpan[] {
  const key = (desired ?? observed)?.key;
  if (key?.kind !== 'address') return markPorts;
  // Port 0 matches every port.
  return [{ vip: key.vip, protocol: key.protocol, port: key.port || 1, endPort: key.port || 65535 }];
}

export function markOf({ desired, observed }: ServicePair): number | undefined {
  const key = (desired ?? observed)?.key;
  return key?.kind === 'mark' ? key.mark : undefined;
}

const toPair = (desired: ServicePair['desired'], observed: ServicePair['observed']): ServicePair => ({
  desired,
  observed,
});

const groupByMark = (marks: Marks['marks']) => Map.groupBy(Object.values(marks), ({ mark }) => mark);

function spansOfMark(
  mark: number,
  _key: string,
  { byMark }: { readonly byMark: ReturnType<typeof groupByMark> },
  last: readonly PortSpan[] | undefined,
): readonly PortSpan[] {
  // A service that intercepts routed traffic for whole networks has no VIP, and so no ports on one.
  if (isInterceptMark(mark)) return keepIfEqual(last, []);
  const spans = (byMark.get(mark) ?? []).flatMap(({ vip, claims }) =>
    claims.map((claim) => ({ vip, ...claim })),
  );
  return keepIfEqual(last, spans);
}

function withMarkPorts(
  pair: ServicePair | undefined,
  markPorts: ServicePair['markPorts'],
): ServicePair | undefined {
  return pair === undefined || markPorts === undefined ? pair : { ...pair, markPorts };
}

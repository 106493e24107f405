import type { PacketRules, PortSpan } from '../types.ts';

/** Returns the parts of the items that lie within the spans. A span is a range of ports of one VIP and protocol. */
export function clipToSpans<Item extends PortSpan>(
  items: readonly Item[],
  spans: readonly PortSpan[] = [],
): readonly Item[] {
  if (items.length === 0 || spans.length === 0) return [];
  const byVip = Map.groupBy(spans, ({ vip }) => vip);
  return items.flatMap((item) =>
    (byVip.get(item.vip) ?? []).flatMap(({ protocol, port, endPort }) =>
      protocol === item.protocol && port <= item.endPort && item.port <= endPort
        ? [{ ...item, port: Math.max(port, item.port), endPort: Math.min(endPort, item.endPort) }]
        : [],
    ),
  );
}

/** Returns the parts of a span that none of the ranges covers. */
export function subtractPorts(
  span: PortSpan,
  ranges: readonly Pick<PortSpan, 'port' | 'endPort'>[],
): readonly PortSpan[] {
  const { vip, protocol } = span;
  const remaining: PortSpan[] = [];
  let { port } = span;
  for (const range of ranges.toSorted((a, b) => a.port - b.port)) {
    if (range.endPort < port || range.port > span.endPort) continue;
    if (range.port > port) remaining.push({ vip, protocol, port, endPort: range.port - 1 });
    port = range.endPort + 1;
  }
  if (port <= span.endPort) remaining.push({ vip, protocol, port, endPort: span.endPort });
  return remaining;
}

/** Like `subtractPorts`, for the spans of one VIP. */
export function subtractSpans(spans: readonly PortSpan[], removed: readonly PortSpan[]): readonly PortSpan[] {
  return spans.flatMap((span) =>
    subtractPorts(
      span,
      removed.filter(({ protocol }) => protocol === span.protocol),
    ),
  );
}

/**
 * Returns the ports on which connections are relayed to their former director after a VRRP failover: the TCP ports with
 * SNAT. Two kinds are left out. `mixed` ports also have DR or TUN servers, or are on a node's address. The ports of
 * `routed` VIPs have a relay of their own.
 */
export function relayedPorts({
  sourceNat,
  mixed = [],
  routed = [],
}: Pick<PacketRules, 'sourceNat' | 'mixed' | 'routed'>): readonly PortSpan[] {
  const spans = sourceNat.filter(({ protocol }) => protocol === 'TCP');
  if (mixed.length + routed.length === 0) return spans;
  const byVip = Map.groupBy(
    [...mixed, ...routed].filter(({ protocol }) => protocol === 'TCP'),
    ({ vip }) => vip,
  );
  return spans.flatMap((span) => subtractPorts(span, byVip.get(span.vip) ?? []));
}

import type { RejectionList } from '../rejections.ts';
import type { VirtualServiceDraft } from '../types.ts';

/**
 * NAT rewrites a reply using the connection entry of its request. With onePacket, that entry is gone before the reply
 * arrives (ip_vs_conn_put() expires it at once). The client then gets a reply from the real server's address, and drops
 * it. The same happens with sourceNAT. Measured on Linux 6.1. Protocols without replies (syslog, statsd) work, so this
 * is only a warning, and it is omitted if the health check shows that the servers never reply.
 */
export function warnOfOnePacketAnswers(draft: VirtualServiceDraft, refusals: RejectionList): void {
  const { onePacket, healthCheck } = draft.resource.spec;
  const isSilent = healthCheck?.udp !== undefined && healthCheck.udp.expect === undefined;
  if (!onePacket || isSilent) return;
  const hasNat = draft.services.some(({ service }) =>
    [...service.realServers.values()].some(({ config }) => config.forwarding === 'NAT'),
  );
  if (!hasNat) return;
  refusals.warn({
    object: draft.owner,
    path: ['spec', 'onePacket'],
    reason: 'OnePacketAnswers',
    message:
      'With NAT and onePacket, replies reach clients from the address of the real server, ' +
      'not from the virtual one, and most clients drop them. Use DR or TUN, unless clients expect no reply.',
  });
}

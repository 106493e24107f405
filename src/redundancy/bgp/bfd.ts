import type { BgpSessionStatus } from '#api';
import type { Clock, IpAddress } from '#base';
import type { BgpWarning } from './bgp-state.ts';
import { readSessions } from './bird-configuration.ts';
import type { BirdProcess } from './bird-process.ts';
import { parseBfdNeighbours } from './bird-replies.ts';
import type { BgpSession } from './sessions.ts';

/**
 * A BFD session that is still down this long after BGP is up gets a warning. BFD starts after BGP, with one packet a
 * second.
 */
const warnAfterMs = 15_000;
/** The time that a new BFD session needs to come up. */
const handshakeMs = 3000;

/**
 * Finds the established BGP sessions whose BFD is not up. They work, so nothing else would show that failover has
 * become slow.
 *
 * `unstableProtocols` has the BIRD protocol names of the sessions among them that have only just been established.
 * These may end again: the router may still have the previous BFD session, and ends BGP when that expires.
 */
export async function checkBfd(
  sessions: readonly BgpSession[],
  statuses: readonly BgpSessionStatus[],
  { bird, clock }: { readonly bird: Pick<BirdProcess, 'sendCommand'>; readonly clock: Clock },
): Promise<{ readonly warnings: readonly BgpWarning[]; readonly unstableProtocols: readonly string[] }> {
  const withBfd = sessions.flatMap(({ protocol, spec: { bfd }, kept }, index) => {
    const status = statuses[index];
    // While an edit has to wait, BIRD runs the session with its previous settings (`kept`), which may lack BFD.
    if (bfd === undefined || kept?.hasBfd === false || status?.state !== 'Established') return [];
    const ageMs = clock.wallMs() - Date.parse(status.since);
    return { ...status, protocol, ageMs, expiryMs: bfd.multiplier * bfd.transmitMilliseconds };
  });
  const upAddresses =
    withBfd.length === 0
      ? []
      : await bird.sendCommand('show bfd sessions').then(parseBfdNeighbours, () => undefined);
  const sessionsWithBfdDown = withBfd.filter(({ address }) => upAddresses?.includes(address) === false);
  return {
    unstableProtocols: sessionsWithBfdDown.flatMap(({ protocol, ageMs, expiryMs }) =>
      ageMs < expiryMs + handshakeMs ? protocol : [],
    ),
    warnings: sessionsWithBfdDown
      .filter(({ ageMs }) => ageMs >= warnAfterMs)
      .map(({ peer, address }) => ({
        kind: 'BGPPeer',
        name: peer,
        reason: 'BFDDown',
        message:
          `BFD with ${address} is not up, so the router notices a dead director only after the hold time. Enable ` +
          'BFD on the router, and admit its packets.',
      })),
  };
}

/** Lists the routers for which a BIRD configuration enables BFD. */
export function listBfdRouters(configuration = ''): readonly IpAddress[] {
  return [...readSessions(configuration).values()].flatMap(({ hasBfd, address }) =>
    hasBfd ? (address ?? []) : [],
  );
}

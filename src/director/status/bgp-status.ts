import { formatObjectRef, noBgpSessionReason, type UndatedCondition } from '#api';
import { formatCount, isInIpRange, type IpAddress, type Problem } from '#base';
import type { BgpState } from '#bgp';
import type { DesiredSource, ProblemStatus } from '../source/desired-source.ts';

/** The condition `BGPEstablished`. A director that no BGPPeer selects does not have it. */
export function describeBgpCondition({
  sessions,
  problem,
}: BgpState): Omit<UndatedCondition, 'type'> | undefined {
  if (sessions.length === 0) return undefined;
  if (problem !== undefined) return { status: 'False', reason: 'BirdUnavailable', message: problem };
  const down = sessions.filter(({ state }) => state !== 'Established');
  const sentences = (down.length === 0 ? sessions : down)
    .slice(0, 8)
    .map(({ peer, address, state, error = 'no reply yet', announced }) =>
      state === 'Established'
        ? `${peer} (${address}) gets ${formatCount(announced, 'route')}.`
        : `The session with ${peer} (${address}) is down: ${error.replace(/\.$/, '')}.`,
    );
  const count = `${sessions.length - down.length} of ${formatCount(sessions.length, 'BGP session')} up.`;
  const message = [count, ...sentences].join(' ');
  return down.length === 0
    ? { status: 'True', reason: 'Established', message }
    : { status: 'False', reason: 'SessionDown', message };
}

/** Returns why no router learns one of these VIPs from this director, if that is so. */
export function findBgpProblem(vips: Iterable<IpAddress>, bgp: BgpState | undefined): Problem | undefined {
  // `unannounced` lists the pools whose addresses this director announces to no router.
  const pool = bgp?.unannounced.find(({ ranges }) =>
    [...vips].some((vip) => ranges.some((range) => isInIpRange(vip, range))),
  );
  return pool && { reason: noBgpSessionReason, message: pool.message };
}

export function listBgpProblems(
  bgp: BgpState | undefined,
  locate: DesiredSource['locate'],
): readonly ProblemStatus[] {
  return (bgp?.warnings ?? []).map(({ kind, name, reason, message }) => {
    const object = formatObjectRef({ kind, name });
    return {
      where: locate({ kind, name }, ['spec']) ?? object,
      object,
      severity: 'warning',
      reason,
      message,
    };
  });
}

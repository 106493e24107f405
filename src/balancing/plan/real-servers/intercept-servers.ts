import {
  isIntercepting,
  objectRefOf,
  type RealServerSpec,
  type VirtualServiceResource,
  type VirtualServiceSpec,
} from '#api';
import type { IpAddress, Problem } from '#base';
import type { RealServerContext } from './server-maker.ts';
import type { ObjectProblem } from '../types.ts';

const reason = 'InterceptMismatch';

/**
 * An intercepting VirtualService has networks instead of VIPs, and its servers are usually transparent caches. Rejects
 * the settings of its RealServers or sorry server that would need a VIP.
 */
export function rejectInterceptSettings(
  service: VirtualServiceSpec,
  { forwarding, healthCheck, refuse }: Pick<RealServerSpec, 'forwarding' | 'healthCheck' | 'refuse'>,
): Problem | undefined {
  if (!isIntercepting(service)) return undefined;
  if (refuse !== undefined)
    return {
      reason,
      message: 'refuse needs a VIP; with networks, use whenUnavailable in the VirtualService.',
    };
  if ((forwarding ?? service.forwarding).method === 'NAT')
    return { reason, message: 'NAT would hide the destination of intercepted packets; use DR or TUN.' };
  if ((healthCheck ?? service.healthCheck)?.through === 'virtualService')
    return {
      reason,
      message: 'Networks have no VIP that a health check could use; remove healthCheck.through.',
    };
  return undefined;
}

/**
 * Rejects a director as the server of an intercepting service. A director keeps intercepted packets away from its own
 * sockets, and would intercept the packets from another director again.
 */
export function rejectInterceptServer(
  service: VirtualServiceSpec,
  ip: IpAddress,
  { ownAddresses, otherDirectors }: Pick<RealServerContext, 'ownAddresses' | 'otherDirectors'>,
): Problem | undefined {
  if (!isIntercepting(service) || !(ownAddresses.has(ip) || otherDirectors?.has(ip) === true))
    return undefined;
  return {
    reason,
    message: `${ip} is a director, whose own programs get no intercepted packets; run the cache on another host.`,
  };
}

/** Applies the two rules above to the VirtualService's own settings and to its sorry server. */
export function rejectInterceptingService(
  resource: VirtualServiceResource,
  rules: Pick<RealServerContext, 'ownAddresses' | 'otherDirectors'>,
): ObjectProblem | undefined {
  const { spec } = resource;
  const object = objectRefOf(resource);
  const ownProblem = rejectInterceptSettings(spec, {});
  if (ownProblem !== undefined) return { object, path: ['spec'], ...ownProblem };
  if (spec.sorryServer === undefined) return undefined;
  const problem =
    rejectInterceptSettings(spec, spec.sorryServer) ??
    spec.sorryServer.addresses.flatMap((ip) => rejectInterceptServer(spec, ip, rules) ?? [])[0];
  return problem && { object, path: ['spec', 'sorryServer'], ...problem };
}

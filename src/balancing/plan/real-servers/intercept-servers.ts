import {
  isIntercepting,
  objectRefOf,
  type RealServerSpec,
  type VirtualServiceResource,
  type VirtualServiceSpec,
} from '#api';
import type { IpAddress, Problem } from '#base';
import type { RealServerRules } from './server-maker.ts';
import type { ObjectProblem } from '../types.ts';

const reason = 'InterceptMismatch';

/** Rejects the settings of a RealServer or a sorry server that need a VIP, if the VirtualService has networks. */
export function rejectCacheSettings(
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

/** A director keeps intercepted packets from its own sockets, and would intercept those of another director again. */
export function rejectCacheAddress(
  service: VirtualServiceSpec,
  ip: IpAddress,
  { ownAddresses, otherDirectors }: Pick<RealServerRules, 'ownAddresses' | 'otherDirectors'>,
): Problem | undefined {
  if (!isIntercepting(service) || !(ownAddresses.has(ip) || otherDirectors?.has(ip) === true))
    return undefined;
  return {
    reason,
    message: `${ip} is a director, whose own programs get no intercepted packets; run the cache on another host.`,
  };
}

/** The same rules for the VirtualService's own settings and its sorry server. */
export function rejectInterceptingService(
  resource: VirtualServiceResource,
  rules: Pick<RealServerRules, 'ownAddresses' | 'otherDirectors'>,
): ObjectProblem | undefined {
  const { spec } = resource;
  const object = objectRefOf(resource);
  const own = rejectCacheSettings(spec, {});
  if (own !== undefined) return { object, path: ['spec'], ...own };
  if (spec.sorryServer === undefined) return undefined;
  const problem =
    rejectCacheSettings(spec, spec.sorryServer) ??
    spec.sorryServer.addresses.flatMap((ip) => rejectCacheAddress(spec, ip, rules) ?? [])[0];
  return problem && { object, path: ['spec', 'sorryServer'], ...problem };
}

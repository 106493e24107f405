import { isIntercepting, type RealServerResource, type VirtualServiceResource } from '#api';
import type { Problem } from '#base';
import type { PodRecord } from '#cluster';

/** DR and TUN deliver packets that are still addressed to the VIP. An ordinary pod drops them. */
export function warnOfPodForwarding(
  { spec }: RealServerResource,
  virtualService: VirtualServiceResource | undefined,
  pod: PodRecord,
): Problem | undefined {
  const inherited = virtualService?.spec.forwarding;
  const method = spec.forwarding?.method ?? inherited?.method ?? 'NAT';
  if (method === 'NAT' || inherited?.deliverTo === 'Node' || pod.isHostNetwork || pod.isNetworkAdmin)
    return undefined;
  const message =
    virtualService !== undefined && isIntercepting(virtualService.spec)
      ? 'A cache must redirect the intercepted packets to itself, and pods without hostNetwork or NET_ADMIN cannot, so ' +
        'their clients get no response. Give the pods hostNetwork: true, and load the REDIRECT rules on their nodes.'
      : `With ${method}, a server must have the VIP itself, and pods without hostNetwork or NET_ADMIN cannot add it, so ` +
        'their clients get no response. Write forwarding: { method: NAT }. To keep the client address, use a Service ' +
        `with externalTrafficPolicy: Local, or follow examples/forwarding/${method.toLowerCase()}.yaml.`;
  return { reason: 'PodsLackVIP', message };
}

import { objectKey, type Problem } from '#base';
import type { ServicePortsRecord } from '#cluster';
import type { ReadableStore } from '#kube';

type Services = Pick<ReadableStore<ServicePortsRecord, 'externalIp'>, 'byIndex'>;

/**
 * Reports Services that list a VIP in `spec.externalIPs`, which makes nodes send its clients to their pods
 * (CVE-2020-8554).
 * @param ownServiceKey `namespace/name` of the Service that has the addresses, unless a Gateway has them
 */
export function warnOfCapturedAddresses(
  addresses: readonly string[],
  services: Services,
  ownServiceKey?: string,
): readonly Problem[] {
  return addresses.flatMap((ip) => {
    const keys = services.byIndex('externalIp', ip).map(objectKey);
    const [first, ...others] = keys.filter((key) => key !== ownServiceKey).toSorted();
    if (first === undefined) return [];
    const who = others.length === 0 ? `Service ${first} lists` : `Service ${first} and others list`;
    const message =
      `${who} ${ip} in spec.externalIPs, so nodes may send clients of this address there. Ask an administrator ` +
      'to remove it, and to set the chart value admission.enabled.';
    return [{ reason: 'AddressCaptured', message }];
  });
}

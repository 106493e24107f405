import { isLvsError } from '#base';
import { errno } from '#netlink';
import type { IpvsNetlinkFamily } from './family.ts';
import type { VirtualServiceConfig, VirtualServiceKey } from './types.ts';
import { IPVS_CMD_DEL_SERVICE, IPVS_CMD_NEW_SERVICE } from './codec/uapi.ts';
import { encodeVirtualService, encodeVirtualServiceKey } from './codec/virtual-service-codec.ts';

/** A private mark that no packet carries. It is outside the range of service marks (host-network/marks.ts). */
const probeMark = 0x4c560000;

/**
 * Whether the kernel has a scheduler, loading its module if it can.
 *
 * The probe adds an IPv6 service with prefix length 0, which always fails: the kernel checks the scheduler first
 * (ENOENT), and only then the prefix (EINVAL; ip_vs_ctl.c, ip_vs_add_service). If IPv6 is disabled (EAFNOSUPPORT), an
 * IPv4 service on an unused mark is created and deleted at once.
 * @throws LvsError for every other kernel error
 */
export function isSchedulerAvailable(family: IpvsNetlinkFamily, name: string): boolean {
  const ipv6Errno = tryAddService(
    family,
    { kind: 'mark', family: 'IPv6', mark: probeMark },
    probeConfig(name, 0),
  );
  if (ipv6Errno !== errno.EAFNOSUPPORT) return ipv6Errno !== errno.ENOENT;
  const key: VirtualServiceKey = { kind: 'mark', family: 'IPv4', mark: probeMark };
  let ipv4Errno: number;
  try {
    ipv4Errno = tryAddService(family, key, probeConfig(name, 32));
  } catch (error) {
    // If the reply cannot be read, the service may exist now.
    tryToDeleteProbe(family, key);
    throw error;
  }
  if (ipv4Errno === errno.ENOENT) return false;
  deleteProbe(family, key);
  return true;
}

function deleteProbe(family: IpvsNetlinkFamily, key: VirtualServiceKey): void {
  family.request({
    command: IPVS_CMD_DEL_SERVICE,
    operation: 'IPVS_CMD_DEL_SERVICE',
    encode: (writer) => encodeVirtualServiceKey(writer, key),
  });
}

function tryToDeleteProbe(family: IpvsNetlinkFamily, key: VirtualServiceKey): void {
  try {
    deleteProbe(family, key);
  } catch (error) {
    if (!isLvsError(error)) throw error;
  }
}

/** Returns the errno of a NEW_SERVICE that is expected to fail, or 0 if it succeeded. */
function tryAddService(
  family: IpvsNetlinkFamily,
  key: VirtualServiceKey,
  config: VirtualServiceConfig,
): number {
  try {
    family.request({
      command: IPVS_CMD_NEW_SERVICE,
      operation: 'IPVS_CMD_NEW_SERVICE',
      subject: `a probe for the scheduler ${config.scheduler}`,
      encode: (writer) => encodeVirtualService(writer, key, config),
    });
    return 0;
  } catch (error) {
    const expected: readonly (number | undefined)[] = [
      errno.ENOENT,
      errno.EINVAL,
      errno.EEXIST,
      errno.EAFNOSUPPORT,
    ];
    if (isLvsError(error) && error.errno !== undefined && expected.includes(error.errno)) return error.errno;
    throw error;
  }
}

function probeConfig(scheduler: string, persistencePrefixLength: number): VirtualServiceConfig {
  return {
    scheduler,
    flags: 0,
    persistenceTimeoutSeconds: 0,
    persistencePrefixLength,
    persistenceEngine: undefined,
  };
}

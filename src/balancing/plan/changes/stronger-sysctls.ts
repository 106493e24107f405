import { expireNodestConnPath, type SysctlProfile } from '#host-network/pure';

/** By path, such as `net/ipv4/vs/conntrack`. */
export type SysctlValues = Readonly<Record<string, string>>;

const dropEntryPath = 'net/ipv4/vs/drop_entry';
/** The director itself raises these sysctls for a while, and must be able to lower them again. */
const raisedByDirector: ReadonlySet<string> = new Set([expireNodestConnPath, dropEntryPath]);

/**
 * Leaves out the sysctls that the administrator has set to more than the services need, so that they are not lowered.
 * @param originalValues the values before a director first wrote them. After a crash, they show whether a high value is
 * the administrator's, or one that the director had raised itself.
 */
export function withoutAdminRaisedSysctls(
  profile: SysctlProfile,
  observed: SysctlProfile,
  originalValues: SysctlValues,
): SysctlProfile {
  const sysctlsToSet = [...profile].filter(([path, value]) => {
    const observedValue = observed.get(path);
    if (observedValue === undefined || observedValue === value || !isStronger(path, observedValue, value))
      return true;
    return raisedByDirector.has(path) && (originalValues[path] ?? observedValue) !== observedValue;
  });
  return sysctlsToSet.length === profile.size ? profile : new Map(sysctlsToSet);
}

/** Whether a value does all that the needed one does (ipvs-sysctl.rst, ip-sysctl.rst). */
function isStronger(path: string, value: string, needed: string): boolean {
  switch (path.slice(path.lastIndexOf('/') + 1)) {
    case 'expire_nodest_conn':
    case 'drop_entry':
    case 'drop_packet':
    case 'secure_tcp':
    case 'amemthresh':
      return Number(value) > Number(needed);
    case 'arp_ignore':
      // 2 also requires a sender in the same subnet, and 8 never replies. 3 replies for the addresses of other devices.
      return value === '2' || value === '8';
    default:
      return false;
  }
}

import type { DirectorConfiguration } from '#api';
import { isSameMap, LvsError } from '#base';
import type { OperationOutcome } from '#ipvs';
import { expireNodestConnPath, type HostNetwork, type ObservedLink, type SysctlProfile } from '#host-network';

/**
 * Reads and writes the sysctls that a director needs, and remembers their original values. A profile is a map from the
 * paths of sysctls to their values. In the mode `Report`, nothing is written, and a wrong value is an error.
 */
export class HostSysctls {
  readonly #hostNetwork: HostNetwork;
  readonly #mode: DirectorConfiguration['sysctls'];
  #values: SysctlProfile = new Map();
  #desired: SysctlProfile | undefined;
  readonly #originalValues = new Map<string, string>();
  /** The interface index for which each `accept_ra` was last checked. */
  readonly #checkedIndexes = new Map<string, number>();

  constructor(hostNetwork: HostNetwork, mode: DirectorConfiguration['sysctls']) {
    this.#hostNetwork = hostNetwork;
    this.#mode = mode;
  }

  get values(): SysctlProfile {
    return this.#values;
  }

  /** The value of each sysctl before this process first wrote it. */
  get originalValues(): ReadonlyMap<string, string> {
    return this.#originalValues;
  }

  /**
   * Reads the desired sysctls. Between drift checks, they are read only if the profile is new.
   * @returns whether a value has changed
   */
  observe(desired: SysctlProfile, isDriftCheck: boolean): boolean {
    if (!isDriftCheck && desired === this.#desired) return false;
    const values = new Map(this.#hostNetwork.sysctls.read(desired.keys()));
    // The director toggles `expire_nodest_conn` between 0 and 1. In `Report` mode it cannot, so the kernel's value is
    // ignored, and the last value that it asked for counts as observed.
    const desiredValue = desired.get(expireNodestConnPath);
    if (this.#mode === 'Report' && desiredValue !== undefined)
      values.set(expireNodestConnPath, this.#values.get(expireNodestConnPath) ?? desiredValue);
    const isChanged = !isSameMap(values, this.#values);
    this.#values = values;
    this.#desired = desired;
    return isChanged;
  }

  /**
   * Sets `accept_ra` to 2 again on an interface that was deleted and recreated, if the director had set it on the old
   * one when it turned on IPv6 forwarding. The setting is not among the desired sysctls, because a network manager may
   * own it.
   * @param written the sysctls that a director has written on this host
   * @returns the names of those that were set again
   */
  keepAcceptRa(written: Iterable<string>, links: readonly ObservedLink[]): readonly string[] {
    const renewed = [...written].filter((path) => {
      const device = /^net\/ipv6\/conf\/(.+)\/accept_ra$/.exec(path)?.[1];
      const index = device === undefined ? undefined : links.find(({ name }) => name === device)?.index;
      const isNew = index !== undefined && index !== this.#checkedIndexes.get(path);
      if (isNew) this.#checkedIndexes.set(path, index);
      return isNew && this.#hostNetwork.sysctls.read([path]).get(path) === '1';
    });
    if (renewed.length === 0 || this.#mode === 'Report') return [];
    const { previous } = this.#hostNetwork.sysctls.apply(new Map(renewed.map((path) => [path, '2'])));
    return [...previous.keys()].map((path) => `sysctl ${path.replaceAll('/', '.')}`);
  }

  /**
   * Records 0 as the original value of `expire_nodest_conn`, before the director raises it for a while. Otherwise,
   * after a crash, the raised value would be taken for the administrator's.
   */
  recordOriginal(profile: SysctlProfile): void {
    const path = expireNodestConnPath;
    if (this.#mode !== 'Report' && profile.get(path) === '1' && this.#values.get(path) === '0')
      this.#originalValues.set(path, '0');
  }

  write(profile: SysctlProfile): readonly OperationOutcome[] {
    if (this.#mode === 'Report') {
      // A plan raises `expire_nodest_conn` for a while. In `Report` mode that write only counts as done. It has its
      // effect only if a user has set the sysctl to 1.
      const toggled = profile.get(expireNodestConnPath);
      if (toggled !== undefined) this.#values = new Map(this.#values).set(expireNodestConnPath, toggled);
      return [...profile].map(([path, value]) =>
        this.#values.get(path) === value
          ? 'done'
          : createReportOnlyError(path, value, this.#values.get(path)),
      );
    }
    const { previous, error } = this.#hostNetwork.sysctls.apply(profile);
    for (const [path, value] of previous)
      if (!this.#originalValues.has(path)) this.#originalValues.set(path, value);
    const newValues = this.#hostNetwork.sysctls.read(profile.keys());
    this.#values = new Map([...this.#values, ...newValues]);
    return [...profile].map(([path, value]) =>
      newValues.get(path) === value || error === undefined ? 'done' : error,
    );
  }
}

function createReportOnlyError(path: string, value: string, actualValue: string | undefined): LvsError {
  const name = path.replaceAll('/', '.');
  return new LvsError(
    'LVS_SYSCTL_READ_ONLY',
    `${name} is ${actualValue ?? 'missing'} and should be ${value}.`,
    {
      subject: name,
      hint: 'The configuration has sysctls: Report, so the director does not write it. Set it yourself.',
    },
  );
}

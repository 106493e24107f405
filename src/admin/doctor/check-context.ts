import type { DirectorConfiguration } from '#api';
import type { GroupedResources } from '#manifests';

/** What the checks of `doctor` know about the director that is to run on this host, and about this process. */
export interface CheckContext {
  readonly configuration: DirectorConfiguration;
  /** Undefined without readable manifests. */
  readonly resources: GroupedResources | undefined;
  readonly stateDirectory: string;
  readonly isRoot: boolean;
  /** The Linux capabilities that a director needs and this process lacks. */
  readonly missingCapabilities: readonly string[];
}

export function hasNetAdmin({ missingCapabilities }: CheckContext): boolean {
  return !missingCapabilities.includes('CAP_NET_ADMIN');
}

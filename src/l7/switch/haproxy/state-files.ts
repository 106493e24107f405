import { createHash } from 'node:crypto';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isSameList } from '#base';
import { formatCertificateLists } from '../configuration/certificate-list.ts';
import { formatConfiguration } from '../configuration/configuration.ts';
import type { ProcessSettings } from '../configuration/listener.ts';
import { listEntries } from '../configuration/route-map.ts';
import { describeRoutes } from '../desired/describe-routes.ts';
import type { DesiredSwitchState } from '../desired/desired-state.ts';
import { exceedsCommandSize } from './certificates.ts';
import { switchFolderOf, translateWriteErrors, writeFiles } from './files.ts';
import { formatSessionKeys } from './session-keys.ts';

/** How a desired state becomes HAProxy's files. */
export interface FileOptions {
  readonly settings: ProcessSettings;
  /** The hash that identifies the configuration; see `configurationHashOf`. */
  readonly configurationHash: string;
  /** Throws if HAProxy rejects the configuration. */
  readonly check?: ((file: string) => void) | undefined;
}

/** Writes desired states to HAProxy's files, and tracks whether the running HAProxy has changes that the files lack. */
export class StateFiles {
  readonly #stateDirectory: string;
  /** This file exists while HAProxy may have changes that the other files lack. */
  readonly #unsavedFile: string;
  #hasUnsavedChanges: boolean;
  #lastHashed: { readonly desired: DesiredSwitchState; readonly configurationHash: string } | undefined;

  constructor(stateDirectory: string) {
    this.#stateDirectory = stateDirectory;
    this.#unsavedFile = join(switchFolderOf(stateDirectory), 'unsaved');
    this.#hasUnsavedChanges = existsSync(this.#unsavedFile);
  }

  /** Whether the files may lack changes that the running HAProxy has. */
  get hasUnsavedChanges(): boolean {
    return this.#hasUnsavedChanges;
  }

  /** @throws LvsError LVS_SWITCH_UNAVAILABLE */
  setUnsavedChanges(isBehind: boolean): void {
    if (isBehind === this.#hasUnsavedChanges) return;
    translateWriteErrors(() =>
      isBehind
        ? writeFileSync(this.#unsavedFile, '', { mode: 0o600 })
        : rmSync(this.#unsavedFile, { force: true }),
    );
    this.#hasUnsavedChanges = isBehind;
  }

  /**
   * Returns a hash of the parts of the state that only a reload can change.
   * @param settings must be the same in each call, apart from `hasSessionKeys`, because the hash is cached by the
   * desired state
   */
  configurationHashOf(desired: DesiredSwitchState, settings: ProcessSettings): string {
    const last = this.#lastHashed;
    const configurationHash =
      last !== undefined && hasSameHashInputs(last.desired, desired)
        ? last.configurationHash
        : hashConfiguration(desired, settings);
    this.#lastHashed = { desired, configurationHash };
    return configurationHash;
  }

  /**
   * @returns whether anything has changed
   * @throws LvsError LVS_SWITCH_UNAVAILABLE
   */
  write(
    desired: DesiredSwitchState,
    { settings, configurationHash, check = () => {} }: FileOptions,
  ): boolean {
    const { configuration } = desired;
    const files = {
      ...desired,
      configuration: formatConfiguration(configuration, settings, configurationHash),
      certificateLists: formatCertificateLists(configuration.listeners),
      sessionKeys: formatSessionKeys(desired.sessionKeys, configuration.listeners),
      routeMapEntries: listEntries(desired.rows),
      description: describeRoutes(desired),
    };
    return writeFiles(this.#stateDirectory, files, check);
  }
}

function hashConfiguration(
  { configuration, allocations, certificates }: DesiredSwitchState,
  settings: ProcessSettings,
): string {
  // `allocations` are HAProxy's backend sections. Only their lines and the number of their server slots count, because
  // the servers in the slots change without a reload.
  const backends = allocations.map(({ lines, slots }) => ({ lines, slots: slots.map(() => undefined) }));
  const certificateLists = formatCertificateLists(configuration.listeners);
  return createHash('sha256')
    .update(formatConfiguration({ ...configuration, backends }, settings, ''))
    .update(JSON.stringify([...certificateLists, ...[...certificates].filter(exceedsCommandSize)]))
    .digest('hex')
    .slice(0, 16);
}

/** Whether two states certainly have the same hash. */
function hasSameHashInputs(a: DesiredSwitchState, b: DesiredSwitchState): boolean {
  return (
    isSameList(a.configuration.listeners, b.configuration.listeners) &&
    a.configuration.conditionLists === b.configuration.conditionLists &&
    a.certificates === b.certificates &&
    a.sessionKeys.length === b.sessionKeys.length &&
    a.allocations.length === b.allocations.length &&
    a.allocations.every((allocation, index) => {
      const other = b.allocations[index];
      return (
        allocation === other ||
        (allocation.lines === other?.lines && allocation.slots.length === other.slots.length)
      );
    })
  );
}

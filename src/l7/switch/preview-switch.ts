import { isLvsError, type Logger } from '#base';
import { groupResources, readManifestFolder, withStandIns, type ManifestReading } from '#manifests';
import { describeRoutes } from './desired/describe-routes.ts';
import { translateFolder } from './folder/translate-folder.ts';
import { readRouteDescriptions, readAllocations } from './haproxy/files.ts';
import { systemCaCertificates } from './system-ca-certificates.ts';
import { describeRejection, type RouteMessage } from './validate-routes.ts';

export interface SwitchPreview {
  /** One line for each route that the L7 switch would add or remove. */
  readonly lines: readonly string[];
  readonly problems: readonly RouteMessage[];
}

/**
 * Shows what the next reconcile of the L7 switch on this host would change. It is empty without routes or an L7 switch.
 */
export function previewSwitch(
  folder: string,
  {
    stateDirectory,
    ownAddresses,
    logger,
  }: { readonly stateDirectory: string; readonly ownAddresses: readonly string[]; readonly logger: Logger },
): SwitchPreview {
  const reading = readObjects(folder);
  // The numbers that the backends have in the running HAProxy.
  const allocations = readAllocations(stateDirectory, { logger, renamesUnreadable: false });
  const currentRoutes = readRouteDescriptions(stateDirectory);
  // A rejected object is replaced by a stand-in, which makes its requests fail.
  const desired = translateFolder({
    ...groupResources(withStandIns(reading)),
    ownAddresses,
    allocations,
    systemCaCertificates,
  });
  const desiredRoutes = describeRoutes(desired);
  const desiredLines = new Set(desiredRoutes);
  const currentLines = new Set(currentRoutes);
  return {
    lines: [
      ...currentRoutes.filter((line) => !desiredLines.has(line)).map((line) => `remove route ${line}`),
      ...desiredRoutes.filter((line) => !currentLines.has(line)).map((line) => `add route ${line}`),
    ],
    problems: desired.rejections.map((rejection) => describeRejection(rejection, reading.objects)),
  };
}

/** An unreadable folder yields no objects here. The director's part of the preview reports the cause. */
function readObjects(folder: string): Pick<ManifestReading, 'objects' | 'standInSources'> {
  try {
    return readManifestFolder(folder);
  } catch (error) {
    if (!isLvsError(error, 'LVS_MANIFEST_FOLDER')) throw error;
    return { objects: new Map(), standInSources: [] };
  }
}

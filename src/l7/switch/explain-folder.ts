import { groupResources, readManifestFolder, withStandIns } from '#manifests';
import { explainRequest, type RouteExplanation, type RouteQuery } from './desired/explain-request.ts';
import { translateFolder } from './folder/translate-folder.ts';
import { systemCaCertificates } from './system-ca-certificates.ts';

/**
 * Explains a request by the routes of a folder, regardless of the host on which the L7 switch runs. As in the L7
 * switch, a rejected object is replaced by a stand-in that makes its requests fail.
 * @throws LvsError LVS_MANIFEST_FOLDER
 */
export function explainInFolder(folder: string, query: RouteQuery): readonly RouteExplanation[] {
  const resources = groupResources(withStandIns(readManifestFolder(folder)));
  return explainRequest(
    translateFolder({ ...resources, ownAddresses: undefined, systemCaCertificates }),
    query,
  );
}

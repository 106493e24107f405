/**
 * manifests: the objects of `api`, read from YAML and JSON files instead of a cluster.
 *
 * It decides which files count, decodes them, splits them into documents, parses, caches and watches them, and locates
 * fields in them. Each mistake is reported with file, line and advice, and one broken object never hides another. An
 * object that may only be unreadable or partly saved does not count as removed (`keepLastGood`). Unchanged objects keep
 * their identity between reads, so that callers can compare with `===`. Validation is left to `api` for a single
 * object, and to `plan` across objects.
 */
export { readDirectorConfiguration } from './configuration-file.ts';
export { formatManifestProblem, type ManifestProblem } from './problem-list.ts';
export { FolderSource, type FolderSourceOptions, type FolderState } from './folder-source.ts';
export { formatYaml } from './format-yaml.ts';
export { takeParseCacheEntry, writeNetworksAsText, type YamlParseCache } from './manifest-document.ts';
export {
  openManifestFolder,
  readManifestFolder,
  readManifestPaths,
  type ManifestFolder,
} from './manifest-folder.ts';
export { NetworkMounts } from './network-mounts.ts';
export { formatPosition } from './position.ts';
export { nameOfInput, readInput, readTextFile } from './read-file.ts';
export {
  groupResources,
  regroupResources,
  type GroupedResources,
  type ManifestObject,
  type ManifestReading,
} from './reading.ts';
export { readSavedObjects } from './saved-objects.ts';
export {
  formatOmitted,
  CappedProblemList,
  type SeverityCounts,
  type Severity,
} from './capped-problem-list.ts';
export { withStandIns } from './stand-ins.ts';
export { readYamlDocuments } from './yaml-documents.ts';
export {
  DrainedServers,
  drainedServersFile,
  drainedServersLock,
  readDrainedServers,
  writeDrainedServers,
} from './drained-servers.ts';

/**
 * support-bundle: one archive with what a bug report needs, from a host or a cluster.
 *
 * It reads no key file and asks the API server for no Secret. Objects keep only the text of fields that are known to be
 * harmless, and the text that is removed from them is also removed from logs and messages. The archive lists what could
 * not be read.
 */
export { Bundle } from './bundle.ts';
export { collectCluster } from './collect-cluster.ts';
export { collectHost } from './collect-host.ts';

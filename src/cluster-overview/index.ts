/**
 * cluster-overview: the overview of a cluster, read with the rights of a user.
 *
 * It watches the objects, describes them by their statuses and events, and adds the live figures that each director
 * prints through the API server's exec. Whatever the user may not read is named as a gap. It writes nothing, and decides
 * nothing: every state and reason comes from the controller or a director.
 */
export { openClusterSource, type ClusterSourceOptions } from './cluster-source.ts';

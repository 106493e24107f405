/**
 * cluster-overview: the overview of a cluster, read with the rights of a user.
 *
 * It watches the objects, describes them by their statuses and events, and adds the live figures (counters from the
 * kernel) that each director prints through the API server's exec. Whatever the user may not read is named as a gap,
 * which is a note on what the overview lacks. It writes nothing, and decides nothing: every state and reason comes from
 * the controller or a director. It also follows the drain of a server to its end.
 */
export { openClusterSource } from './cluster-source.ts';
export { findControllerNamespace } from './controller-namespace.ts';
export type { DrainTarget } from './drain-effects.ts';
export { DrainWatch, type DrainProgress } from './drain-watch.ts';

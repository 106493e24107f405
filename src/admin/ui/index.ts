/**
 * ui: the live page of `lvs-operator ui`, and its server.
 *
 * The server follows an `OverviewSource`, keeps five minutes of history, and sends the browser one screen at a time. It
 * listens on loopback, changes nothing, and serves only those who know its token. `page` runs in the browser; it is
 * bundled separately, and no process of ours loads it.
 */
export { LiveOverview } from './live-overview.ts';
export { readPageFiles } from './page-files.ts';
export { selectView } from './select-view.ts';
export { servePage } from './serve-page.ts';
export { findClient } from './find-client.ts';

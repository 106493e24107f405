/**
 * bgp: runs BIRD, which announces the routed VIPs to the routers of the BGPPeers.
 *
 * Owns BIRD's configuration, its process and its control socket. Promises that BIRD outlives the director, leaves port
 * 179 alone and installs no route, and that nothing runs without a BGPPeer. Refuses to know which VIPs are announced:
 * BIRD announces the addresses on the dummy interface `lvs0`, so a VIP that expires there is withdrawn even without a
 * director.
 */
export { BirdProcess, bgpFolder, readBirdVersion } from './bird-process.ts';
export { isCutOffFromRouters, type BgpState } from './bgp-state.ts';
export type { PeerMessaging } from './edit-turns.ts';
export { selectPeers, standaloneLabels } from './sessions.ts';
export { BgpSpeaker, type PasswordReader } from './speaker.ts';

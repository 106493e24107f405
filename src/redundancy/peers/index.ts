/**
 * peers: carries all messages between directors.
 *
 * It owns the sockets, decides by key, source address and TTL which datagrams come from a director, and keeps the only
 * record of which directors are heard. What a message means is the concern of its listener. Datagrams may be lost, so
 * senders repeat them. They are not encrypted. VRRP and the kernel's sync daemon have their own sockets.
 */
export { beatMs, silentBeats } from './last-messages.ts';
export { parseKeys, readKeyFile, type KeyReading } from './key-file.ts';
export { sendToOwnSyncDaemon } from './own-daemon.ts';
export { Peers } from './peers.ts';
export { ReportExchange } from './report-exchange.ts';
export { peersFolder } from './proven-peers.ts';
export { decodeMessage, encodeMessage, isSameSession } from './sync-messages.ts';
export { SyncSocket } from './sync-socket.ts';
export type { DirectorAddresses } from './trust.ts';
export { messageTags } from './message-kinds.ts';

/**
 * base: types and helpers that all folders share and that know nothing of LVS, Kubernetes or the kernel.
 *
 * It has IP addresses, the error registry, assertions, the interfaces for time and logging, and the small functions
 * that two folders need (equality, order, a heap). It is pure: it uses no timers, no sockets and no process. Code that
 * belongs to one domain, or that only one folder uses, does not go here.
 */
export { append, flatten } from './append.ts';
export { assert, unreachable } from './assert.ts';
export { attempt, orUndefined } from './attempt.ts';
export { Caches, cacheSlot, hasSameFields, createMapSum } from './caches.ts';
export { formatTime, pause, type Clock, type Timers } from './clock.ts';
export { cutCommonEnds, diffLists, type ListChanges } from './diff-lists.ts';
export { emptyMap, haveSameOrder, inOrderOf, listEdits, withEdits } from './edited-map.ts';
export { LvsError, errorCodes, formatErrorForUser, isLvsError, type ErrorCode } from './errors.ts';
export { Heap } from './heap.ts';
export { splitIntoChunks } from './split-into-chunks.ts';
export {
  compareIpAddresses,
  formatCidr,
  ipBits,
  ipFamily,
  ipFromBigInt,
  ipFromBytes,
  ipToBigInt,
  ipToBytes,
  ipv4ToNumber,
  isInCidr,
  isInIpRange,
  maskAddress,
  parseCidr,
  parseIpAddress,
  parseIpRange,
  tryParseCidr,
  tryParseIpAddress,
  type Cidr,
  type IpAddress,
  type IpFamily,
  type IpRange,
} from './ip-address.ts';
export { isJsonSubset, isEqualJson, isRecord, keepEqualItems, keepIfEqual, type Json } from './json.ts';
export type { LogKeys, Logger } from './logger.ts';
export { evaluateRemoval, type HeldRemoval, type RemovalLimits } from './mass-removal.ts';
export { memoize, memoizeWith } from './memoize.ts';
export { greatestCommonDivisor, tryParseNumber } from './number.ts';
export { objectKey, parseObjectKey, type ObjectKey, type ObjectName } from './object-key.ts';
export type { Problem } from './problem.ts';
export { isSameList, isSameMap } from './same.ts';
export {
  compareText,
  formatCount,
  formatDrainedNote,
  formatNumber,
  formatShortList,
  withoutZeroPort,
} from './text.ts';
export { runToCompletion, type PausableWork } from './pausable-work.ts';
export {
  placeholderVip,
  containsNetwork,
  isPlaceholderVip,
  mergeNetworks,
  singleAddressCidr,
  networksOfRange,
  overlapsNetworks,
} from './networks.ts';
export { harmlessReasons, type HarmlessReasonLimit } from './reasons/harmless-reasons.ts';
export { reasonTable } from './reasons/reason-table.ts';
export { lookUpReason, type Reason } from './reasons/reasons.ts';
export { interleaveByKey } from './interleave-by-key.ts';

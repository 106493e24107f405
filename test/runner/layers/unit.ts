import { availableParallelism } from 'node:os';
import { hidePrograms } from '../../apiserver/hidden-programs.ts';
import type { Layer } from './layer.ts';

/** Every test that no other layer takes. These need Node.js alone. */
export const unit: Layer = {
  name: 'unit',
  parts: [{ files: ['test/**/*.test.ts'], place: 'shared process', isFallback: true }],
  // Unit tests wait now and then.
  atOnce: Math.min(2 * availableParallelism(), 8),
  prepare: () => ({ PATH: hidePrograms() }),
};

/** These use netlink, /proc, inotify, abstract sockets or loopback addresses beyond 127.0.0.1. Other systems leave them out. */
export const linuxOnly: readonly string[] = [];

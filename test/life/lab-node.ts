/** `node lab-node.ts ARGUMENTS…` runs kubelet.ts in a lab, on the tap device of node1. */
import path from 'node:path';
import { bootLab, describeLabResult } from '../lab/kernel.ts';

const argv = [process.execPath, path.join(import.meta.dirname, 'kubelet.ts'), ...process.argv.slice(2)];
const env = { LVS_PROGRAMS: process.env['LVS_PROGRAMS'] ?? '', NODE_COMPILE_CACHE: '/run/compile-cache' };
console.log(describeLabResult(await bootLab({ argv, env }, { tap: 'tap1', prefaults: true })));

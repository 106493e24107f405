/** Which iptables backend a test gets, and the proof that it has used no other. */
import { readBackend, type Backend } from '../lab/backend.ts';
import { usualLayers } from './layers/index.ts';
import type { Layer } from './layers/layer.ts';

/** These are about the legacy tables and their lock, or about a kernel without nftables. */
const onLegacy = /\/(?:director-reboot|doctor|link)\.test\.ts$|-legacy\.test\.ts$/;
const onBoth = /\/(?:packet-rules|iptables-backends)\.test\.ts$/;

/** `npm test` needs no compiler, and keeps iptables-legacy tested. */
export function chooseBackend(layer: Layer): Backend {
  return usualLayers.includes(layer) || process.env['LVS_IPTABLES'] !== undefined ? readBackend() : 'nft';
}

/**
 * One legacy rule can make a director choose that backend, and the test would then prove nothing about the other. A table's
 * module is loaded only when the table is used.
 */
const refuseLegacy = `"$@" || exit
! grep -q '^ip6*table_' /proc/modules || { echo 'The test has used iptables-legacy, and LVS_IPTABLES is nft.' >&2; exit 1; }`;

/** Completes the program that runs a test file in a lab. */
export function fitToBackend(file: string, argv: readonly string[], env: Readonly<Record<string, string>>) {
  if (onLegacy.test(file)) return { argv, env: { ...env, LVS_IPTABLES: 'legacy' } };
  const isAsserted = readBackend(env) === 'nft' && !onBoth.test(file);
  return { argv: isAsserted ? ['sh', '-c', refuseLegacy, 'sh', ...argv] : argv, env };
}

/**
 * The backend of the command `iptables` in a lab, which `LVS_IPTABLES` chooses. With `legacy`, the kernel is Debian's as
 * it comes, and has no IP tables in nftables.
 */
export type Backend = 'legacy' | 'nft';

export function readBackend(env: Readonly<Record<string, string | undefined>> = {}): Backend {
  const value = env['LVS_IPTABLES'] ?? process.env['LVS_IPTABLES'] ?? 'legacy';
  if (value === 'legacy' || value === 'nft') return value;
  throw new Error(`LVS_IPTABLES is "${value}". Set it to legacy or nft.`);
}

/** Bob Jenkins' lookup3, which the kernel calls jhash, for keys of whole words. */
export function jhash(key: Uint32Array, seed: number): number {
  const state = new Uint32Array(3).fill(0xdeadbeef + key.byteLength + seed);
  const at = (index: number): number => state[index % 3] ?? 0;
  const rotate = (value: number, bits: number): number => (value << bits) | (value >>> (32 - bits));
  for (const [index, word] of key.entries()) {
    if (index > 0 && index % 3 === 0)
      for (const [step, bits] of [4, 6, 8, 16, 19, 4].entries()) {
        state[step % 3] = (at(step) - at(step + 2)) ^ rotate(at(step + 2), bits);
        state[(step + 2) % 3] = at(step + 2) + at(step + 1);
      }
    state[index % 3] = at(index) + word;
  }
  for (const [step, bits] of [14, 11, 25, 16, 4, 14, 24].entries())
    state[(step + 2) % 3] = (at(step + 2) ^ at(step + 1)) - rotate(at(step + 1), bits);
  return at(2);
}

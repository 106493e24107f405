import { pick, type Random } from './fuzz.ts';

const edgeBytes = [0, 1, 2, 3, 4, 5, 8, 16, 20, 0x7f, 0x80, 0xfe, 0xff];
const edgeWords = [
  ...' - -1 0 65536 4294967296 1e999 NaN ffffffff 0x :: 1:2:3 __proto__ constructor " \\ % \0 \r \n ü'.split(
    ' ',
  ),
  '9'.repeat(400),
  ' '.repeat(2000),
];
const edgeNumbers = [0, -1, 0.5, 65_536, 2 ** 32, 2 ** 53, 1e308];
const edgeTexts = [...edgeWords, '::1', '192.0.2.1', '0.0.0.0/0', 'IPv6', '9999-99-99T00:00:00Z'];
const edgeValues = [null, true, [], [[]], [null], {}, ...edgeNumbers, ...edgeNumbers, ...edgeTexts];

/** Changes, cuts, removes or repeats bytes. Most changes keep the length, so that the parser gets past the framing. */
export function mutateBytes(bytes: Buffer, random: Random): Buffer {
  const at = random(bytes.length);
  const end = at + 1 + random(32);
  const kind = random(10);
  if (kind === 0) return bytes.subarray(0, at);
  if (kind === 1) return Buffer.concat([bytes.subarray(0, at), bytes.subarray(end)]);
  if (kind === 2) return Buffer.concat([bytes.subarray(0, end), bytes.subarray(at)]);
  const copy = Buffer.from(bytes);
  if (kind === 3) return copy.fill(pick(random, [0, 0xff]), at, Math.min(end, copy.length));
  // Lengths and types of netlink attributes are at even offsets.
  copy[kind < 7 ? at & ~1 : at] = random(2) === 0 ? pick(random, edgeBytes) : random(256);
  return copy;
}

/** Replaces or repeats a word, moves, repeats or removes a line, or changes bytes. */
export function mutateText(text: string, random: Random): string {
  const kind = random(8);
  if (kind < 2) return mutateBytes(Buffer.from(text, 'latin1'), random).toString('latin1');
  const parts = text.split(kind < 4 ? /(?<=\n)/ : /\b/);
  const at = random(parts.length);
  const part = parts[at] ?? '';
  const replacements = [
    '',
    pick(random, parts),
    part.repeat(part.length > 200 ? 2 : pick(random, [2, 200])),
    ...(kind < 4 ? [part + pick(random, parts)] : [pick(random, edgeWords), pick(random, edgeWords)]),
  ];
  parts[at] = pick(random, replacements);
  return parts.join('');
}

/** Changes one value or key and keeps the JSON valid, or else damages the text. */
export function mutateJson(text: string, random: Random): string {
  const root: Record<string, unknown> = {};
  try {
    root['document'] = JSON.parse(text);
  } catch {
    return text;
  }
  if (random(10) === 0) return mutateText(text, random);
  const places: [parent: Record<string, unknown>, key: string][] = [[root, 'document']];
  for (const [parent, key] of places) {
    const value = parent[key];
    if (typeof value === 'object' && value !== null)
      for (const inner of Object.keys(value)) places.push([value as Record<string, unknown>, inner]);
  }
  const [parent, key] = pick(random, places);
  const [otherParent, otherKey] = pick(random, places);
  const value = parent[key];
  const kind = random(6);
  if (kind === 0) parent[key] = undefined;
  else if (kind === 1) parent[key] = structuredClone(otherParent[otherKey]);
  else if (kind === 2)
    Object.defineProperty(parent, mutateText(key, random).replace(/^length$/, ''), {
      value,
      enumerable: true,
    });
  else if (kind === 3 && typeof value === 'string') parent[key] = mutateText(value, random);
  else parent[key] = pick(random, edgeValues);
  return JSON.stringify(root['document']) ?? '';
}

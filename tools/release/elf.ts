/** Reads what `ldd` prints, but for any architecture and without running anything. */
import { readFileSync } from 'node:fs';

/** elf.h */
const SHT_DYNAMIC = 6;
const PT_INTERP = 3;
const DT_NEEDED = 1;

/** The shared libraries that a 64-bit little-endian file needs, by name, and its loader, by path. */
export function listNeededLibraries(file: string): string[] {
  const bytes = readFileSync(file);
  if (bytes.toString('latin1', 0, 6) !== '\x7FELF\x02\x01')
    throw new Error(`${file} is no 64-bit little-endian ELF file.`);
  const u64 = (at: number): number => Number(bytes.readBigUInt64LE(at));
  const text = (at: number): string => bytes.toString('utf8', at, bytes.indexOf(0, at));
  const table = (start: number, count: number, size: number): number[] =>
    Array.from({ length: count }, (_, index) => start + index * size);

  // The offsets are those of Elf64_Ehdr, Elf64_Phdr, Elf64_Shdr and Elf64_Dyn.
  const segments = table(u64(32), bytes.readUInt16LE(56), 56);
  const sections = table(u64(40), bytes.readUInt16LE(60), 64);
  const loaders = segments
    .filter((at) => bytes.readUInt32LE(at) === PT_INTERP)
    .map((at) => text(u64(at + 8)));
  const dynamic = sections.find((at) => bytes.readUInt32LE(at + 4) === SHT_DYNAMIC);
  if (dynamic === undefined) return loaders;
  const strings = u64(u64(40) + bytes.readUInt32LE(dynamic + 40) * 64 + 24);
  const entries = table(u64(dynamic + 24), u64(dynamic + 32) / 16, 16);
  return [
    ...loaders,
    ...entries.filter((at) => u64(at) === DT_NEEDED).map((at) => text(strings + u64(at + 8))),
  ];
}

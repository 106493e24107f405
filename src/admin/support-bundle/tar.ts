const blockBytes = 512;

/**
 * Writes text files in the ustar format of POSIX. Folders are cut to 155 bytes, and names to 100. The numeric fields of
 * a header are the mode (at offset 100), uid (108), gid (116), size (124), mtime (136) and checksum (148).
 */
export function encodeTar(files: Iterable<readonly [path: string, text: string]>, wallMs: number): Buffer {
  const blocks = [...files].flatMap(([path, text]) => {
    const content = Buffer.from(text);
    const header = Buffer.alloc(blockBytes);
    const writeOctal = (value: number, offset: number, digits: number): number =>
      header.write(value.toString(8).padStart(digits, '0'), offset);
    const slash = path.lastIndexOf('/');
    header.write(path.slice(slash + 1), 0, 100);
    writeOctal(0o600, 100, 7);
    writeOctal(0, 108, 7);
    writeOctal(0, 116, 7);
    writeOctal(content.length, 124, 11);
    writeOctal(Math.floor(wallMs / 1000), 136, 11);
    // The checksum counts its own field as blanks. Type 0 is a regular file.
    header.write(`${' '.repeat(8)}0`, 148);
    header.write('ustar\u000000', 257);
    header.write(path.slice(0, Math.max(0, slash)), 345, 155);
    writeOctal(
      header.reduce((sum, byte) => sum + byte, 0),
      148,
      7,
    );
    return [header, content, Buffer.alloc(-content.length & (blockBytes - 1))];
  });
  return Buffer.concat([...blocks, Buffer.alloc(2 * blockBytes)]);
}

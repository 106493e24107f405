const blockBytes = 512;

/** Writes text files in the ustar format of POSIX. Folders are cut to 155 bytes, and names to 100. */
export function encodeTar(files: Iterable<readonly [path: string, text: string]>, wallMs: number): Buffer {
  const blocks = [...files].flatMap(([path, text]) => {
    const content = Buffer.from(text);
    const header = Buffer.alloc(blockBytes);
    const octal = (value: number, at: number, digits: number): number =>
      header.write(value.toString(8).padStart(digits, '0'), at);
    const slash = path.lastIndexOf('/');
    header.write(path.slice(slash + 1), 0, 100);
    octal(0o600, 100, 7);
    octal(0, 108, 7);
    octal(0, 116, 7);
    octal(content.length, 124, 11);
    octal(Math.floor(wallMs / 1000), 136, 11);
    // The checksum counts its own field as blanks. Type 0 is a regular file.
    header.write(`${' '.repeat(8)}0`, 148);
    header.write('ustar\u000000', 257);
    header.write(path.slice(0, Math.max(0, slash)), 345, 155);
    octal(
      header.reduce((sum, byte) => sum + byte, 0),
      148,
      7,
    );
    return [header, content, Buffer.alloc(-content.length & (blockBytes - 1))];
  });
  return Buffer.concat([...blocks, Buffer.alloc(2 * blockBytes)]);
}

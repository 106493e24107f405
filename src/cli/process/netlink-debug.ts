import type { CommandIo } from '../command.ts';

/**
 * Returns a function that prints decoded netlink messages if NETLINK_DEBUG is set and is not 0. Undefined otherwise.
 */
export function netlinkDebugSink(io: CommandIo): ((line: string) => void) | undefined {
  const value = io.env['NETLINK_DEBUG'];
  if (value === undefined || value === '' || value === '0') return undefined;
  return (line) => io.err(`${line}\n`);
}

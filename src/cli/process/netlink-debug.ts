import type { CommandIo } from '../command.ts';

/** Prints decoded netlink messages if NETLINK_DEBUG=1 is set. Undefined otherwise. */
export function netlinkDebugSink(io: CommandIo): ((line: string) => void) | undefined {
  const value = io.env['NETLINK_DEBUG'];
  if (value === undefined || value === '' || value === '0') return undefined;
  return (line) => io.err(`${line}\n`);
}

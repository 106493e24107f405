import { isLvsError, formatErrorForUser } from '#base';
import { parseListenAddress, type ListenAddress } from '#http-server';
import { UsageError, type CommandInput } from '../command.ts';

export const directorPort = 9441;
export const controllerPort = 9440;
export const switchPort = 9442;

/**
 * Reads `--listen`.
 * @returns undefined for `off`
 * @throws UsageError
 */
export function readListen(input: CommandInput, defaultAddress: string): ListenAddress | undefined {
  try {
    return parseListenAddress(input.strings['listen'] ?? defaultAddress);
  } catch (error) {
    if (isLvsError(error)) throw new UsageError(`--listen: ${formatErrorForUser(error)}`);
    throw error;
  }
}

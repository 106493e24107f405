import { execFileSync } from 'node:child_process';

/** The hash of a password for Prometheus, with the lowest cost. */
export function bcrypt(password: string): string {
  const args = ['-e', 'print crypt($ARGV[0], $ARGV[1])', password, `$2b$04$${'.'.repeat(22)}`];
  return execFileSync('perl', args, { encoding: 'utf8' });
}

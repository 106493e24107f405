/** Programs that only a few lab tests need: the servers of the examples, ldirectord and FRR. */
import { provideUnpacked } from '../../tools/debian/unpack.ts';
import { labSuite, provideBesideRoot } from './root.ts';

/** Relative to the repository, where tests run. */
export const exampleServersRoot = 'build/example-servers';

const servers = [
  'nginx',
  'memcached',
  'redis-server',
  'redis-tools',
  'postfix',
  'dovecot-core',
  'dovecot-imapd',
  'dovecot-pop3d',
  'kamailio',
  'rsyslog',
];

export function provideExampleServers(progress: (line: string) => void): Promise<void> {
  return provideBesideRoot(exampleServersRoot, servers, progress);
}

/** For what probes do to it. */
export const mariaDbRoot = 'build/mariadb';

export function provideMariaDb(progress: (line: string) => void): Promise<void> {
  return provideBesideRoot(mariaDbRoot, ['mariadb-server-core', 'mariadb-client-core'], progress);
}

/** For the transparent cache. */
export const squidRoot = 'build/squid';

export function provideSquid(progress: (line: string) => void): Promise<void> {
  return provideBesideRoot(squidRoot, ['squid'], progress);
}

/** For the comparison with `import ldirectord`. */
export const ldirectordRoot = 'build/ldirectord';

export function provideLdirectord(progress: (line: string) => void): Promise<void> {
  return provideBesideRoot(ldirectordRoot, ['ldirectord'], progress);
}

/** The router of the BGP tests. */
export const frrRoot = 'build/frr';

export function provideFrr(progress: (line: string) => void): Promise<void> {
  // It also runs on the host of the real cluster, so it gets all its libraries but the C library.
  const without = ['libc6', 'adduser', 'iproute2', 'logrotate'];
  return provideUnpacked(frrRoot, { suite: labSuite, packages: ['frr'], without }, progress);
}

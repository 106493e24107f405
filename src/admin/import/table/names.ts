import type { TablePort, TableService } from './table.ts';

/** IANA's names, or the usual short forms, of the ports that are most often balanced. */
export const portNames: Readonly<Record<number, string>> = {
  21: 'ftp',
  22: 'ssh',
  25: 'smtp',
  53: 'dns',
  80: 'http',
  110: 'pop3',
  123: 'ntp',
  143: 'imap',
  389: 'ldap',
  443: 'https',
  465: 'smtps',
  514: 'syslog',
  587: 'submission',
  636: 'ldaps',
  993: 'imaps',
  995: 'pop3s',
  1812: 'radius',
  1883: 'mqtt',
  3306: 'mysql',
  3389: 'rdp',
  5060: 'sip',
  5432: 'postgresql',
  5672: 'amqp',
  6379: 'redis',
  6443: 'kubernetes',
  11211: 'memcached',
};

/** `http`, `tcp-8080`, or `dns-udp` where the number occurs with several protocols. */
export function namePort({ protocol, port, endPort }: TablePort, servicePorts: readonly TablePort[]): string {
  const wellKnownName = endPort === undefined ? portNames[port] : undefined;
  const transport = protocol.toLowerCase();
  if (wellKnownName === undefined) return `${transport}-${port}${endPort === undefined ? '' : `-${endPort}`}`;
  return servicePorts.some((other) => other.port === port && other.protocol !== protocol)
    ? `${wellKnownName}-${transport}`
    : wellKnownName;
}

/**
 * Returns the name that the source gives, or one like `http-192-0-2-10`. The VIP keeps the names apart when the files of
 * several balancers are imported into one namespace.
 */
export function nameService({
  name,
  addresses,
  ports,
}: Pick<TableService, 'name' | 'addresses' | 'ports'>): string {
  const isWeb = ports.length === 2 && ports.every(({ port }) => port === 80 || port === 443);
  const purpose = isWeb ? ['web'] : ports.slice(0, 1).map((port) => namePort(port, []));
  return toLabel(name ?? '') || toLabel([...purpose, addresses[0]].join('-'));
}

/** Converts any text to a DNS label that has room for suffixes. It is empty if the text has no letter or digit. */
export function toLabel(text: string): string {
  return text
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(0, 52)
    .replaceAll(/^-|-$/g, '');
}

/** Returns a function that appends a number to each name that it has returned before. */
export function createNamer(): (name: string) => string {
  const taken = new Set<string>();
  const counts = new Map<string, number>();
  return (name) => {
    let unique = name;
    let count = counts.get(name) ?? 1;
    while (taken.has(unique)) unique = `${name}-${++count}`;
    counts.set(name, count);
    taken.add(unique);
    return unique;
  };
}

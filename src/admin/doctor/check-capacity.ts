import { describeHashRemedy, recommendConntrackLimit, nearlyFullShare } from '#director';
import { countSourcePorts } from '#host-network';
import { IpvsClient, readHashBits, recommendedHashBits } from '#ipvs';
import { loadLibc } from '#netlink';
import { readConntrack, readText } from '#runtime';
import { ok, warning, type Outcome } from './finding.ts';
import { canAdminister, type Subject } from './subject.ts';

/** With fewer buckets, a few thousand short connections a second make the chains long. */
const fewestHashBits = 17;

/** Checks the kernel's tables that grow with connections. */
export function checkCapacity(subject: Subject): readonly Outcome[] {
  return [checkHashTable(), checkConntrack(subject), ...checkSourcePorts(subject)];
}

function checkHashTable(): Outcome {
  const bits = readHashBits();
  if (bits === undefined) return ok('The size of the IPVS hash table is known once the module is loaded.');
  const message = `The IPVS hash table has ${2 ** bits} buckets.`;
  return bits >= fewestHashBits
    ? ok(message)
    : warning(
        `${message} Packets get slower from about ${8 * 2 ** bits} connections on.`,
        `${describeHashRemedy(recommendedHashBits)} With our packages, the reboot is enough.`,
      );
}

function checkConntrack({ configuration }: Subject): Outcome {
  const reading = readConntrack();
  if (reading === undefined || reading.entries === 0) return ok('conntrack has no entries.');
  const { entries, limit } = reading;
  if (limit === 0) return ok(`conntrack has ${entries} entries, and no limit.`);
  const message = `conntrack has ${entries} of ${limit} entries.`;
  const fitting = recommendConntrackLimit();
  const remedy = `Run "sysctl net.netfilter.nf_conntrack_max=${Math.max(fitting, 2 * limit)}", and make that permanent.`;
  if (entries >= nearlyFullShare * limit)
    return warning(`${message} New connections fail when it is full.`, remedy);
  if (limit >= fitting) return ok(message);
  return configuration.sysctls === 'Report'
    ? warning(`${message} That limit is low for this host's memory.`, remedy)
    : ok(`${message} A director raises the limit to ${fitting}.`);
}

/** SNAT needs `net.ipv4.vs.conntrack`, whether the director or the administrator has made its rules. */
function checkSourcePorts(subject: Subject): readonly Outcome[] {
  if (!canAdminister(subject) || readText('/proc/sys/net/ipv4/vs/conntrack')?.trim() !== '1') return [];
  const client = IpvsClient.open({ libc: loadLibc() });
  const counts = new Map<string, number>();
  try {
    for (const { key, realServers } of client.observeTable().values())
      for (const [name, { config, connections }] of realServers) {
        if (config.forwarding !== 'NAT') continue;
        const server = key.kind === 'address' ? `${key.protocol} ${name}` : name;
        counts.set(server, (counts.get(server) ?? 0) + connections.active + connections.inactive);
      }
  } finally {
    client.close();
  }
  const [server, count] = [...counts].reduce((most, one) => (one[1] > most[1] ? one : most), ['', 0]);
  if (count === 0) return [];
  const message = `The busiest NAT real server, ${server}, has ${count} connections. SNAT has ${countSourcePorts()} source ports for it.`;
  return count < nearlyFullShare * countSourcePorts()
    ? [ok(message)]
    : [warning(message, 'If it is behind SNAT, add real servers, or give them more addresses or ports.')];
}

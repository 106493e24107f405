import { describeHashRemedy, recommendConntrackLimit, nearlyFullShare } from '#director';
import { countSourcePorts } from '#host-network';
import { IpvsClient, readHashBits, recommendedHashBits } from '#ipvs';
import { loadLibc } from '#netlink';
import { readConntrack, readText } from '#runtime';
import { ok, warning, type CheckOutcome } from './finding.ts';
import { hasNetAdmin, type CheckContext } from './check-context.ts';

/**
 * With fewer than 2^17 buckets in the IPVS connection table, a few thousand short connections a second make its hash
 * chains long.
 */
const minHashBits = 17;

/** Checks the kernel's tables that grow with connections. */
export function checkCapacity(context: CheckContext): readonly CheckOutcome[] {
  return [checkHashTable(), checkConntrack(context), ...checkSourcePorts(context)];
}

function checkHashTable(): CheckOutcome {
  const bits = readHashBits();
  if (bits === undefined) return ok('The size of the IPVS hash table is known once the module is loaded.');
  const message = `The IPVS hash table has ${2 ** bits} buckets.`;
  return bits >= minHashBits
    ? ok(message)
    : warning(
        `${message} Packets get slower from about ${8 * 2 ** bits} connections on.`,
        `${describeHashRemedy(recommendedHashBits)} With our packages, the reboot is enough.`,
      );
}

function checkConntrack({ configuration }: CheckContext): CheckOutcome {
  const usage = readConntrack();
  if (usage === undefined || usage.entries === 0) return ok('conntrack has no entries.');
  const { entries, limit } = usage;
  if (limit === 0) return ok(`conntrack has ${entries} entries, and no limit.`);
  const message = `conntrack has ${entries} of ${limit} entries.`;
  const recommendedLimit = recommendConntrackLimit();
  const remedy = `Run "sysctl net.netfilter.nf_conntrack_max=${Math.max(recommendedLimit, 2 * limit)}", and make that permanent.`;
  if (entries >= nearlyFullShare * limit)
    return warning(`${message} New connections fail when it is full.`, remedy);
  if (limit >= recommendedLimit) return ok(message);
  return configuration.sysctls === 'Report'
    ? warning(`${message} That limit is low for this host's memory.`, remedy)
    : ok(`${message} A director raises the limit to ${recommendedLimit}.`);
}

/**
 * Warns if a NAT real server has nearly as many connections as SNAT has source ports. SNAT needs
 * `net.ipv4.vs.conntrack`, whoever has made its rules, so the check is skipped if that is off.
 */
function checkSourcePorts(context: CheckContext): readonly CheckOutcome[] {
  if (!hasNetAdmin(context) || readText('/proc/sys/net/ipv4/vs/conntrack')?.trim() !== '1') return [];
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
  const [server, count] = [...counts].reduce(
    (busiest, entry) => (entry[1] > busiest[1] ? entry : busiest),
    ['', 0],
  );
  if (count === 0) return [];
  const message = `The busiest NAT real server, ${server}, has ${count} connections. SNAT has ${countSourcePorts()} source ports for it.`;
  return count < nearlyFullShare * countSourcePorts()
    ? [ok(message)]
    : [warning(message, 'If it is behind SNAT, add real servers, or give them more addresses or ports.')];
}

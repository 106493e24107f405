/**
 * IPVS caches one route for each server. If a packet of an older entry fills that cache after a change to DR, the route
 * lacks its next hop (__ip_vs_get_out_rt). The host then looks for the VIP by ARP, and all new clients fail.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { IpAddress } from '#base';
import type { IpvsOperation } from '#ipvs';
import type { Change } from '#plan';

/** The time for the kernel's worker to expire the entries of deleted servers. */
const expiryMs = 30;
/** The reconcile waits meanwhile, so a later failure is only reported. */
const watchMs = 2000;
const pollMs = 50;

interface EditedHost {
  apply(operations: readonly IpvsOperation[]): Promise<unknown>;
  /** The bound VIPs that the host is looking for by ARP. */
  listUnresolvedVips(): readonly IpAddress[];
}

/** Ends the older entries of servers that have just changed to DR. Open connections stay unless new clients fail. */
export async function endEntries(applied: readonly Change[], host: EditedHost): Promise<void> {
  const edits = applied.flatMap((change) =>
    change.type === 'ipvs' && change.endsEntries === true && change.operation.type === 'editRealServer'
      ? change.operation
      : [],
  );
  const { flows = [], connected = [] } = Object.groupBy(edits, ({ service }) =>
    service.kind === 'address' && service.protocol === 'UDP' ? 'flows' : 'connected',
  );
  await replaceServers(flows, host);
  let watched = connected;
  for (let waitedMs = 0; watched.length > 0 && waitedMs < watchMs; waitedMs += pollMs) {
    await sleep(pollMs);
    const vips = host.listUnresolvedVips();
    const fails = ({ service }: Edit): boolean =>
      vips.some((vip) => service.kind !== 'address' || service.vip === vip);
    await replaceServers(watched.filter(fails), host);
    watched = watched.filter((edit) => !fails(edit));
  }
}

type Edit = Extract<IpvsOperation, { realServer: unknown; config: unknown }>;

/** Works in two halves, so that the others serve meanwhile. */
async function replaceServers(edits: readonly Edit[], host: EditedHost): Promise<void> {
  for (const half of Map.groupBy(edits, (_, index) => index % 2).values()) {
    await host.apply(
      half.map(({ service, realServer }) => ({ type: 'deleteRealServer', service, realServer })),
    );
    await sleep(expiryMs);
    await host.apply(half.map((edit) => ({ ...edit, type: 'addRealServer' })));
  }
}

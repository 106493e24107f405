import { errno } from '../../netlink/index.ts';
import type { NetlinkConnection } from '../../netlink/index.ts';
import { isLvsError } from '../../base/index.ts';
import type { IpAddress, IpFamily } from '../../base/index.ts';
import { decodeNeighbour, deleteNeighbourRequest, listNeighboursRequest } from './neighbour-codec.ts';
import { setNeighbourRequest } from './node-path-codec.ts';
import { inputDevices, passingMarks } from '../rules/passing-rules.ts';
import {
  decodeRule,
  deleteRouteRequest,
  localRuleRequest,
  listRulesRequest,
  ownRuleRequest,
  replaceRouteRequest,
} from './policy-codec.ts';
import type { PolicyRule } from './policy-codec.ts';
import type { RouteRequest } from './rtnetlink-codec.ts';
import { RT_TABLE_LOCAL } from './rtnetlink-uapi.ts';
import type { ObservedLink, PassingRoute } from '../types.ts';

/** The ways of packets that `passing-rules.ts` marks: a table for each mark. "LV" and "LW" */
const tables = { onward: 0x4c56, here: 0x4c57 } as const;

/**
 * Stands for the next director, whose hardware address is fixed. So both families need no more than that address, and the next
 * director changes at one moment. It is not link-local in IPv6, because clients would be told to use it (ndisc_send_redirect).
 */
const nextDirector: Readonly<Record<IpFamily, IpAddress>> = {
  IPv4: '169.254.76.87' as IpAddress,
  IPv6: 'fd4c:5600::57' as IpAddress,
};

const families = ['IPv4', 'IPv6'] as const;

export interface PassingHost {
  readonly connection: Pick<NetlinkConnection, 'batch' | 'dump'>;
  readonly listLinks: () => readonly ObservedLink[];
}

/**
 * Makes the ways as they should be. Idempotent.
 * @param route undefined: removes them
 * @throws LvsError LVS_KERNEL_REFUSED if the kernel has no policy routing
 */
export function keepPassingRoutes(route: PassingRoute | undefined, host: PassingHost): void {
  const links = host.listLinks();
  const device = links.find(({ name }) => name === route?.device);
  const loopback = links.find(({ isLoopback }) => isLoopback);
  if (route === undefined || device === undefined || loopback === undefined) {
    removeEverything(host);
    return;
  }
  for (const family of families) {
    const next = nextDirector[family];
    send(host, [
      replaceRouteRequest(family, { table: tables.here, link: loopback, gateway: undefined }),
      ...(route.next === undefined
        ? []
        : [
            setNeighbourRequest(next, route.next, device),
            replaceRouteRequest(family, { table: tables.onward, link: device, gateway: next }),
          ]),
    ]);
    // Without a way onward, the owner gets the packet itself and resets the connection.
    if (route.next === undefined) send(host, [deleteRouteRequest(family, tables.onward)], [errno.ESRCH]);
    keepRules(family, inputDevices(route), host);
  }
}

function removeEverything(host: PassingHost): void {
  try {
    const isThere = families.map((family) => removeRules(family, host)).includes(true);
    if (!isThere) return;
  } catch (error) {
    // A kernel without policy routing has none.
    if (isLvsError(error) && error.errno === errno.EOPNOTSUPP) return;
    throw error;
  }
  const names = new Map(host.listLinks().map((link) => [link.index, link]));
  const next = host.connection.dump(listNeighboursRequest, decodeNeighbour).flatMap(({ ip, linkIndex }) => {
    const link = names.get(linkIndex);
    return link !== undefined && Object.values(nextDirector).includes(ip)
      ? [deleteNeighbourRequest(ip, link)]
      : [];
  });
  const routes = families.flatMap((family) =>
    Object.values(tables).map((table) => deleteRouteRequest(family, table)),
  );
  send(host, [...routes, ...next], [errno.ESRCH, errno.ENOENT]);
}

/**
 * The owner has the virtual address, so that its table of local addresses would take each packet. Our rules have to come before
 * that table. Both have the priority 0, where other programs expect the local one, so the order decides in which they were added.
 */
function keepRules(family: IpFamily, devices: readonly string[], host: PassingHost): void {
  const rules = listRules(family, host);
  const wanted = devices.flatMap((device) => [
    { mark: passingMarks.onward, table: tables.onward, device },
    { mark: passingMarks.here, table: tables.here, device },
  ]);
  const firstLocal = rules.findIndex(({ table }) => table === RT_TABLE_LOCAL);
  const own = rules.filter(isOurs);
  const isRight =
    own.length === wanted.length &&
    wanted.every(({ mark, table, device }) => {
      const index = rules.findIndex(
        (rule) => rule.mark === mark && rule.table === table && rule.device === device,
      );
      return index !== -1 && (firstLocal === -1 || index < firstLocal);
    });
  if (isRight) return;
  removeRules(family, host);
  send(
    host,
    wanted.map((rule) => ownRuleRequest(family, rule, 'RTM_NEWRULE')),
  );
  if (rules[firstLocal]?.priority !== 0) return;
  // The first one that matches is deleted, and so there is one at any time.
  send(host, [localRuleRequest(family, 'RTM_NEWRULE'), localRuleRequest(family, 'RTM_DELRULE')]);
}

/** @returns whether there were any */
function removeRules(family: IpFamily, host: PassingHost): boolean {
  const own = listRules(family, host).filter(isOurs);
  send(
    host,
    own.map((rule) => ownRuleRequest(family, rule, 'RTM_DELRULE')),
    [errno.ENOENT],
  );
  return own.length > 0;
}

function listRules(family: IpFamily, { connection }: PassingHost): readonly PolicyRule[] {
  return connection.dump(listRulesRequest(family), decodeRule);
}

function isOurs({ table }: PolicyRule): boolean {
  return table === tables.onward || table === tables.here;
}

/** @param harmless errors that mean there is nothing to do */
function send({ connection }: PassingHost, requests: readonly RouteRequest[], harmless: number[] = []): void {
  const error = connection
    .batch(requests)
    .find((each) => each !== undefined && !harmless.includes(each.errno ?? 0));
  if (error !== undefined) throw error;
}

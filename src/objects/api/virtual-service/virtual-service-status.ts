import {
  choice,
  integer,
  ipAddress,
  keyedList,
  label,
  lenientFields,
  list,
  objectName,
  timestamp,
  freeText,
} from '../schema/fields.ts';
import { joinFirstEntries, weightRange } from '../schema/column-texts.ts';
import { maxPorts } from '../schema/port-name-rules.ts';
import {
  commonStatus,
  progressConditionTypes,
  count,
  readStatus,
  type StatusOf,
} from '../schema/status-fields.ts';
import { warningsDescription } from '../schema/warnings.ts';
import { maxAddresses, type VirtualServiceResource } from './virtual-service.ts';

/** The schema of a virtual port that the controller has accepted. */
export const acceptedPortSchema = lenientFields({
  name: label('a port name').optional().describe('Name of the port in the spec.'),
  protocol: choice(['TCP', 'UDP', 'SCTP']).describe('Transport protocol.'),
  port: integer(1, 65535).describe('Port that clients connect to, or the first port of a range.'),
  endPort: integer(1, 65535).optional().describe('Last port of the range.'),
});

/** The condition types, and what each means when it is True. */
const conditionTypes = {
  Ready:
    'the directors that get its clients have the current spec, and can serve at least one port. The reason Degraded ' +
    'reports a partial fault',
  Accepted: 'the spec is accepted',
  AddressAssigned: 'all requested VIPs are assigned',
  Programmed: 'the directors that get its clients, and all working backups, have programmed the current spec',
  RealServersAvailable: 'at least one real server gets new connections, and the quorum is met',
  ClientsServed:
    'clients that arrive are served. Present only while traffic or a probe through the VIP shows that they are not',
  AddressInUse: 'another host on the network uses an address of the VirtualService. Present only while true',
  WeightsFromLoad:
    'weights are computed according to weightPolicy. Present only with a weightPolicy other than Static',
  LoadSourcesAvailable:
    'weightPolicy gets all its inputs. Present only while a source is missing, forbidden, stale or empty',
  Warnings: warningsDescription,
  ...progressConditionTypes,
} as const;
export type VirtualServiceConditionType = keyof typeof conditionTypes;

export const virtualServiceStatusSchema = lenientFields({
  ...commonStatus(conditionTypes),
  addresses: keyedList(
    lenientFields({
      ip: ipAddress().describe('The VIP.'),
      pool: objectName('the name of an AddressPool')
        .optional()
        .describe('AddressPool that contains the address.'),
      since: timestamp().describe('Time when the address was allocated to the VirtualService.'),
    }),
    ['ip'],
    0,
    maxAddresses,
  )
    .optional()
    .describe('Accepted VIPs. Directors serve only these.'),
  intercept: lenientFields({
    networks: list(
      lenientFields({
        network: freeText('a network', 64).describe('The destination CIDR.'),
        pool: objectName('the name of an AddressPool').describe('AddressPool that allows it.'),
      }),
      1,
      maxAddresses,
    ).describe('Accepted networks. Directors intercept only these.'),
  })
    .optional()
    .describe('Present instead of addresses if the VirtualService has destination networks.'),
  ports: list(acceptedPortSchema, 0, maxPorts)
    .optional()
    .describe('Accepted ports on each of these addresses. Directors serve only these.'),
  counts: lenientFields({
    realServers: count().describe('Total number of real servers.'),
    serving: count().describe('Number of real servers that get new connections.'),
    draining: count().describe('Number of real servers that keep open connections but get no new ones.'),
    failing: count()
      .optional()
      .describe('Highest number of failing real servers that any director reports for one address and port.'),
    directors: count().describe('Number of directors that should serve the VirtualService.'),
    programmed: count().describe('Number of directors that have programmed the current spec.'),
    inMaintenance: count()
      .optional()
      .describe(
        'Number of directors in maintenance. They accept no new connections, and the Programmed condition ignores ' +
          'them.',
      ),
  })
    .optional()
    .describe('Counts of real servers and directors.'),
  addressList: freeText('addresses', 256)
    .optional()
    .describe('Summary that lists the first three accepted addresses, such as "192.0.2.10,2001:db8::10".'),
  portList: freeText('ports', 256)
    .optional()
    .describe('Summary that lists the first four accepted ports, such as "80,443/TCP".'),
  realServersReady: freeText('a share', 32)
    .optional()
    .describe('Real servers that get new connections, out of all, such as "2/3".'),
  directorsReady: freeText('a share', 32)
    .optional()
    .describe('Directors that have programmed the current spec, out of all, such as "2/2".'),
  check: freeText('types of health checks', 256)
    .optional()
    .describe('Types of the health checks of its real servers, such as "http" or "none".'),
  weightPolicy: freeText('a word in CamelCase', 64)
    .optional()
    .describe('Type of the weight policy, or Static without one.'),
  weightRange: weightRange(),
});

/** The status of a VirtualService. `withVirtualServiceSummaries` adds the summaries for the printer columns. */
export type VirtualServiceStatus = StatusOf<typeof virtualServiceStatusSchema>;
export type VirtualServiceStatusAddress = VirtualServiceStatus['addresses'][number];
/** A virtual port that is accepted. */
export type VirtualServiceStatusPort = VirtualServiceStatus['ports'][number];

/** Reads the status and omits malformed or missing fields. Never throws. */
export function readVirtualServiceStatus({
  status,
}: Pick<VirtualServiceResource, 'status'>): VirtualServiceStatus {
  return readStatus(virtualServiceStatusSchema, status);
}

/**
 * Returns the accepted VIPs. For a VirtualService that intercepts networks instead, it returns those, with the CIDR in
 * `ip`.
 */
export function listVipsOrNetworks({
  addresses,
  intercept,
}: Pick<VirtualServiceStatus, 'addresses' | 'intercept'>): readonly {
  readonly ip: string;
  readonly pool?: string | undefined;
}[] {
  return intercept?.networks.map(({ network, pool }) => ({ ip: network, pool })) ?? addresses;
}

/** Adds the summaries that `kubectl get` shows, which are derived from the other fields. */
export function withVirtualServiceSummaries(status: VirtualServiceStatus): VirtualServiceStatus {
  const { ports, counts } = status;
  return {
    ...status,
    addressList: joinFirstEntries(
      listVipsOrNetworks(status).map(({ ip }) => ip),
      3,
    ),
    portList: joinFirstEntries(formatPorts(ports), 4),
    ...(counts === undefined
      ? {}
      : {
          realServersReady: `${Math.max(0, counts.serving - (counts.failing ?? 0))}/${counts.realServers}`,
          directorsReady: `${counts.programmed}/${counts.directors}`,
        }),
  };
}

/** Formats ports as in `80,443/TCP,53/UDP`, where the protocol follows the last of its consecutive ports. */
function formatPorts(ports: readonly VirtualServiceStatusPort[]): readonly string[] {
  return ports.map(({ protocol, port, endPort }, index) => {
    const range = endPort === undefined || endPort === port ? `${port}` : `${port}-${endPort}`;
    return ports[index + 1]?.protocol === protocol ? range : `${range}/${protocol}`;
  });
}

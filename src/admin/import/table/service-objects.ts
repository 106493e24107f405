import { apiVersion } from '#api';
import { splitIntoChunks } from '#base';
import type { ImportedObject } from '../importer.ts';
import type { ImportableServer, ImportableService } from './importable-service.ts';
import { serializeSettings } from './merge-services.ts';
import { namePort, nameService } from './names.ts';
import type { TableForwarding } from './table.ts';

const maxServerAddresses = 1024;

export interface Naming {
  /** Undefined if the manifests are files and use the default namespace. */
  readonly namespace: string | undefined;
  /** Each of these returns the wanted name, with a number appended if it is already in use. */
  readonly nameVirtualService: (wanted: string) => string;
  readonly nameRealServer: (wanted: string) => string;
}

/**
 * Returns a VirtualService with the settings that most of its servers have, and a RealServer for each group of servers
 * with equal settings.
 */
export function makeServiceObjects(service: ImportableService, naming: Naming): readonly ImportedObject[] {
  const { namespace } = naming;
  const name = naming.nameVirtualService(nameService(service));
  const { servers, sorryServer, persistence } = service;
  const forwarding = mostCommon(servers.map((server) => server.forwarding)) ?? { method: 'NAT' };
  const healthCheck = mostCommon(servers.map((server) => server.healthCheck));
  const ports = service.ports.map((port) => ({
    name: service.ports.length > 1 ? namePort(port, service.ports) : undefined,
    protocol: omitIfEqual(port.protocol, 'TCP'),
    port: port.port,
    endPort: port.endPort,
  }));
  const spec = {
    addresses: service.addresses.map((ip) => ({ ip })),
    ports,
    portGrouping: service.isGrouped === true ? 'Together' : undefined,
    scheduler: service.scheduler,
    schedulerFlags: omitIfEqual(service.schedulerFlags, []),
    // The source gives each server exactly its share. A slow start of 0 turns off the damper, which would lower the
    // weight of a server under wrr while connections pile up on it.
    slowStart: service.scheduler === 'wrr' ? { durationSeconds: 0 } : undefined,
    forwarding: { ...forwarding, sourceNAT: service.sourceNat },
    persistence: persistence && {
      timeoutSeconds: persistence.timeoutSeconds,
      ipv4PrefixLength: omitIfEqual(persistence.ipv4PrefixLength, 32),
      ipv6PrefixLength: omitIfEqual(persistence.ipv6PrefixLength, 128),
    },
    onePacket: omitIfEqual(service.onePacket, false),
    healthCheck,
    onFailure: service.onFailure,
    quorum: service.quorum,
    sorryServer: sorryServer && {
      addresses: [sorryServer.address],
      port: sorryServer.port,
      forwarding: forwardingOverride(sorryServer.forwarding, forwarding),
      // None of the imported programs checks its sorry server. Without `none`, it would have to pass the check of the
      // real servers.
      healthCheck: healthCheck && { none: {} },
    },
  };
  const groups = [
    ...Map.groupBy(servers, (server) => serializeSettings({ ...server, address: undefined })).values(),
  ].flatMap((group) => splitIntoChunks(group, maxServerAddresses));
  const makeRealServer = (
    first: ImportableServer,
    group: readonly ImportableServer[],
    wanted: string,
  ): ImportedObject => ({
    at: first.at,
    notes: [],
    manifest: {
      apiVersion,
      kind: 'RealServer',
      metadata: { name: naming.nameRealServer(wanted), namespace },
      spec: {
        virtualServiceRef: { name },
        addresses: group.map(({ address }) => address),
        ports: first.port && ports.map((port) => ({ name: port.name, port: first.port })),
        weight: first.weight,
        upperThreshold: first.upperThreshold,
        lowerThreshold: first.lowerThreshold,
        forwarding: forwardingOverride(first.forwarding, forwarding),
        healthCheck: omitIfEqual(first.healthCheck ?? { none: {} }, healthCheck ?? { none: {} }),
      },
    },
  });
  return [
    {
      at: service.at,
      notes: service.notes,
      manifest: { apiVersion, kind: 'VirtualService', metadata: { name, namespace }, spec },
    },
    ...groups.flatMap((group, index) =>
      group
        .slice(0, 1)
        .map((first) => makeRealServer(first, group, groups.length > 1 ? `${name}-${index + 1}` : name)),
    ),
  ];
}

/**
 * Returns a server's forwarding, or undefined if it equals that of the VirtualService. A server without a tunnel would
 * inherit the tunnel of the VirtualService, so IPIP is then written out.
 */
function forwardingOverride(
  serverForwarding: TableForwarding,
  serviceForwarding: TableForwarding,
): TableForwarding | undefined {
  const needsTunnel =
    serverForwarding.method === 'TUN' &&
    serverForwarding.tunnel === undefined &&
    serviceForwarding.tunnel !== undefined;
  return needsTunnel
    ? { ...serverForwarding, tunnel: { type: 'IPIP' } }
    : omitIfEqual(serverForwarding, serviceForwarding);
}

function omitIfEqual<Value>(value: Value, defaultValue: unknown): Value | undefined {
  return serializeSettings(value) === serializeSettings(defaultValue) ? undefined : value;
}

function mostCommon<Value>(values: readonly Value[]): Value | undefined {
  return [...Map.groupBy(values, serializeSettings).values()].toSorted((a, b) => b.length - a.length)[0]?.[0];
}

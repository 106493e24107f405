import { apiVersion } from '#api';
import { splitIntoChunks } from '#base';
import type { ImportedObject } from '../importer.ts';
import type { FittedServer, FittedService } from './fit-service.ts';
import { settingsKey } from './merge-services.ts';
import { namePort, nameService } from './names.ts';
import type { TableForwarding } from './table.ts';

const maxServerAddresses = 1024;

export interface Naming {
  /** Undefined for the default namespace of files. */
  readonly namespace: string | undefined;
  readonly nameVirtualService: (wanted: string) => string;
  readonly nameRealServer: (wanted: string) => string;
}

/** Returns a VirtualService with the settings that most of its servers have, and a RealServer for each kind of server. */
export function makeServiceObjects(service: FittedService, naming: Naming): readonly ImportedObject[] {
  const { namespace } = naming;
  const name = naming.nameVirtualService(nameService(service));
  const { servers, sorryServer, persistence } = service;
  const forwarding = mostCommon(servers.map((server) => server.forwarding)) ?? { method: 'NAT' };
  const healthCheck = mostCommon(servers.map((server) => server.healthCheck));
  const ports = service.ports.map((port) => ({
    name: service.ports.length > 1 ? namePort(port, service.ports) : undefined,
    protocol: unless(port.protocol, 'TCP'),
    port: port.port,
    endPort: port.endPort,
  }));
  const spec = {
    addresses: service.addresses.map((ip) => ({ ip })),
    ports,
    portGrouping: service.isGrouped === true ? 'Together' : undefined,
    scheduler: service.scheduler,
    schedulerFlags: unless(service.schedulerFlags, []),
    // The source gives each server exactly its share, so the damper of wrr is turned off.
    slowStart: service.scheduler === 'wrr' ? { durationSeconds: 0 } : undefined,
    forwarding: { ...forwarding, sourceNAT: service.sourceNat },
    persistence: persistence && {
      timeoutSeconds: persistence.timeoutSeconds,
      ipv4PrefixLength: unless(persistence.ipv4PrefixLength, 32),
      ipv6PrefixLength: unless(persistence.ipv6PrefixLength, 128),
    },
    onePacket: unless(service.onePacket, false),
    healthCheck,
    onFailure: service.onFailure,
    quorum: service.quorum,
    sorryServer: sorryServer && {
      addresses: [sorryServer.address],
      port: sorryServer.port,
      forwarding: override(sorryServer.forwarding, forwarding),
      // No source checks its sorry server, which would otherwise have to pass the check of the real servers.
      healthCheck: healthCheck && { none: {} },
    },
  };
  const groups = [
    ...Map.groupBy(servers, (server) => settingsKey({ ...server, address: undefined })).values(),
  ].flatMap((group) => splitIntoChunks(group, maxServerAddresses));
  const makeRealServer = (
    first: FittedServer,
    group: readonly FittedServer[],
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
        forwarding: override(first.forwarding, forwarding),
        healthCheck: unless(first.healthCheck ?? { none: {} }, healthCheck ?? { none: {} }),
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

/** A server without a tunnel of its own inherits that of the VirtualService. */
function override(own: TableForwarding, usual: TableForwarding): TableForwarding | undefined {
  const needsTunnel = own.method === 'TUN' && own.tunnel === undefined && usual.tunnel !== undefined;
  return needsTunnel ? { ...own, tunnel: { type: 'IPIP' } } : unless(own, usual);
}

function unless<Value>(value: Value, usual: unknown): Value | undefined {
  return settingsKey(value) === settingsKey(usual) ? undefined : value;
}

function mostCommon<Value>(values: readonly Value[]): Value | undefined {
  return [...Map.groupBy(values, settingsKey).values()].toSorted((a, b) => b.length - a.length)[0]?.[0];
}

import { apiVersion, parseResource } from '#api';
import type { IpAddress } from '#base';
import { groupResources } from '#manifests';
import { computeDesiredState, type DesiredState, type DirectorFacts } from '#plan';
import type { ImportInput, ImportResult, ImportedObject } from '../importer.ts';
import { behaviourChangeNote } from '../notes.ts';
import { keepValidObjects, leaveOutObjects, formatManifestName, withoutUndefined } from '../valid-objects.ts';
import { noteServersOnDirectors } from './local-servers.ts';
import { makeServiceImportable } from './importable-service.ts';
import { mergeServices } from './merge-services.ts';
import { createNamer } from './names.ts';
import { makePoolObjects } from './pool-objects.ts';
import { adaptToHost, findServedLocation } from './running-host.ts';
import { makeServiceObjects } from './service-objects.ts';
import type { LvsTable } from './table.ts';
import type { CheckCache } from './adapt-check.ts';

/**
 * Returns the objects that give the same IPVS table, and that `validate` accepts together.
 * @throws LvsError LVS_IMPORT_INVALID
 */
export function convertTable(sourceTable: LvsTable, input: ImportInput): ImportResult {
  const table = adaptToHost(sourceTable, input);
  const vips = Map.groupBy(
    table.services.flatMap((service) => service.addresses.map((ip) => ({ ip, service }))),
    ({ ip }) => ip,
  );
  const directors = table.director?.configuration.failover?.directors ?? [table.singleDirector ?? []].flat();
  const checkCache: CheckCache = new Map();
  // Each service is adapted to what a VirtualService can express. One that has no address left is not imported, and
  // only its notes for the user stay.
  const importableServices = table.services.map((service) =>
    noteServersOnDirectors(makeServiceImportable(service, vips, input.target, checkCache), directors),
  );
  const services = mergeServices(importableServices.filter(({ addresses }) => addresses.length > 0));
  const naming = {
    // kubectl would use the namespace of its context, which the pool may not allow.
    namespace: input.target === 'files' && input.namespace === 'default' ? undefined : input.namespace,
    nameVirtualService: createNamer(),
    nameRealServer: createNamer(),
  };
  const objects = [
    ...makeConfiguration(table),
    ...makePoolObjects(services, table, input),
    ...services.flatMap((service) => makeServiceObjects(service, naming)),
  ];
  const notes = [
    ...table.notes,
    ...importableServices.flatMap((service) => (service.addresses.length > 0 ? [] : service.notes)),
  ];
  const result = noteUnheldAddresses(keepAcceptedObjects(keepValidObjects({ objects, notes })), directors);
  // `isServedHere` says that this host serves a service or floating address of the source now.
  return { ...result, isServedHere: findServedLocation(sourceTable, input) !== undefined };
}

function makeConfiguration({ director }: LvsTable): readonly ImportedObject[] {
  if (director === undefined) return [];
  const { at, notes, configuration } = director;
  return [{ at, notes, manifest: { apiVersion, kind: 'DirectorConfiguration', ...configuration } }];
}

function listPlanRejections(
  objects: readonly ImportedObject[],
  failover?: DirectorFacts['failover'],
): DesiredState['rejections'] {
  const parsed = objects.map(({ manifest }) => parseResource(withoutUndefined(manifest)));
  return computeDesiredState({
    ...groupResources(parsed.filter((result) => result.ok)),
    facts: {
      ownAddresses: [],
      uplinks: [],
      unavailableSchedulers: [],
      reservedCidrs: [],
      hasPacketRules: true,
      ...(failover && { failover }),
    },
    allocations: { addresses: {}, marks: {} },
  }).rejections;
}

/**
 * Adds a note for each floating address (one that moves with failover but has no service) that the directors would not
 * hold. A director only warns of that, but the clients of the address lose it.
 */
function noteUnheldAddresses(
  { objects, notes }: ImportResult,
  directors: readonly IpAddress[],
): ImportResult {
  const unheldNotes = objects
    .filter(({ manifest }) => manifest.kind === 'AddressPool')
    .flatMap((pool) =>
      listPlanRejections([pool], { directors, gatewayAddresses: [], isFromFiles: true })
        .filter(({ path }) => path[1] === 'floatingAddresses')
        .map(({ message }) => behaviourChangeNote(pool.at, message)),
    );
  return { objects, notes: [...notes, ...unheldNotes] };
}

/**
 * Leaves out the objects that a director would reject by the rules that span several objects, such as that a port has
 * one owner.
 */
function keepAcceptedObjects(result: ImportResult): ImportResult {
  const errors = new Map(
    listPlanRejections(result.objects)
      .filter(({ severity }) => severity === 'error')
      .map(({ object, message }) => [formatManifestName({ kind: object.kind, metadata: object }), message]),
  );
  if (errors.size === 0) return result;
  const rest = leaveOutObjects(result, ({ manifest }) => errors.get(formatManifestName(manifest)));
  // The RealServers of a VirtualService that was left out are rejected in the next call.
  return rest.objects.length < result.objects.length ? keepAcceptedObjects(rest) : rest;
}

import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { formatObjectRef, objectRefOf, type Resource } from '#api';
import { isLvsError, objectKey } from '#base';
import {
  formatPosition,
  groupResources,
  type GroupedResources,
  type ManifestObject,
  type ManifestReading,
} from '#manifests';
import type { Rejection } from '#plan';
import { findDaemonProgram } from '#runtime';
import type { RejectedCertificate } from './desired/open-ports.ts';
import { warnOfShadowedRoutes } from './folder/shadow-problems.ts';
import { findRejectedCertificates } from './haproxy/certificates.ts';
import { translateFolder } from './folder/translate-folder.ts';
import { FolderRecords } from './folder/records.ts';

export interface RouteMessage {
  /** `FILE:LINE`, or the object if its position is unknown. */
  readonly where: string;
  readonly severity: 'error' | 'warning';
  readonly message: string;
}

/** Finds the problems in the routes of a manifest reading, regardless of the host on which the L7 switch runs. */
export function validateRoutes(reading: Pick<ManifestReading, 'objects'>): readonly RouteMessage[] {
  if ([...reading.objects.values()].every(({ resource }) => isOnlyForDirector(resource))) return [];
  const resources = groupResources(reading.objects.values());
  const { rejections } = translateFolder({
    ...resources,
    ownAddresses: undefined,
    rejectedCertificates: testCertificatesWithHaproxy(resources.secrets),
  });
  const records = new FolderRecords(resources);
  const { gateways, gatewayClasses } = records;
  const usedBackends = new Set(
    [...records.listRoutes(), ...records.listIngressRoutes()].flatMap(({ backendRefs }) =>
      backendRefs.map(objectKey),
    ),
  );
  const unusedServers = resources.realServers.filter(
    ({ metadata, spec }) => spec.virtualServiceRef === undefined && !usedBackends.has(objectKey(metadata)),
  );
  const usedPolicies = new Set(
    [...gateways.values(), ...gatewayClasses.values()].map(({ namespace, parametersRef: ref }) =>
      objectKey({ namespace: ref?.namespace ?? namespace, name: ref?.name ?? '' }),
    ),
  );
  const unusedPolicies = resources.balancingPolicies.filter(
    ({ metadata }) => !usedPolicies.has(objectKey(metadata)),
  );
  return [
    ...rejections,
    ...warnOfShadowedRoutes(records),
    ...unusedServers.map(
      warnOfUnused('It has no virtualServiceRef, and no route names it, so it is unused.'),
    ),
    ...unusedPolicies.map(
      warnOfUnused(
        'No Gateway names it, so it is unused. For a VirtualService alone, write its fields there.',
      ),
    ),
  ].map((rejection) => describeRejection(rejection, reading.objects));
}

/** Whether an object matters to the L7 switch only through a route or an Ingress that names it. */
function isOnlyForDirector({ kind, spec }: Resource): boolean {
  return (
    kind === 'AddressPool' ||
    kind === 'VirtualService' ||
    (kind === 'RealServer' && spec.virtualServiceRef !== undefined)
  );
}

/**
 * Has HAProxy test the certificates, if it is installed. What OpenSSL accepts differs between hosts, so no check of
 * ours could replace that.
 */
function testCertificatesWithHaproxy(
  secrets: GroupedResources['secrets'],
): ReadonlyMap<string, RejectedCertificate> {
  if (secrets.length === 0 || findDaemonProgram('haproxy') === undefined) return new Map();
  const certificates = new Map(secrets.map(({ metadata, spec }) => [objectKey(metadata), spec.pem]));
  try {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'lvs-operator-'));
    return new Map(
      [...findRejectedCertificates(folder.path, certificates)].map(([file, why]) => [file, { why }]),
    );
  } catch (error) {
    // If HAProxy cannot run, or there is no writable folder, only this check is skipped.
    if (isLvsError(error, 'LVS_SWITCH_UNAVAILABLE') || (error instanceof Error && 'syscall' in error))
      return new Map();
    throw error;
  }
}

function warnOfUnused(message: string): (resource: Resource) => Rejection {
  return (resource) => ({
    object: objectRefOf(resource),
    path: ['spec'],
    severity: 'warning',
    reason: 'Unused',
    message,
  });
}

export function describeRejection(
  { object, path, severity, message }: Rejection,
  objects: ReadonlyMap<string, ManifestObject>,
): RouteMessage {
  const name = formatObjectRef(object);
  const found = objects.get(name);
  return {
    where: found === undefined ? name : formatPosition(found.locate(path)),
    severity,
    message: `${name}: ${message}`,
  };
}

import * as z from 'zod';
import { isRecord } from '#base';
import type { NamespacedMetadata } from '../schema/metadata.ts';

/** A Service of type ExternalName. From files, no other Service is read. */
export interface ExternalServiceResource {
  readonly apiVersion: 'v1';
  readonly kind: 'Service';
  readonly metadata: NamespacedMetadata;
  readonly spec: Readonly<Record<string, unknown>>;
}

/** It may be meant for a cluster, so its other fields are accepted as they are. */
export const externalServiceSpecSchema = z.record(z.string(), z.unknown());

export function isExternalService({ apiVersion, kind, spec }: Readonly<Record<string, unknown>>): boolean {
  return apiVersion === 'v1' && kind === 'Service' && isRecord(spec) && spec['type'] === 'ExternalName';
}

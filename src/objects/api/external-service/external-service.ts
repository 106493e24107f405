import * as z from 'zod';
import { isRecord } from '#base';
import type { NamespacedMetadata } from '../schema/metadata.ts';

/** A Service of type ExternalName. It is the only type of Service that is read from manifest files. */
export interface ExternalServiceResource {
  readonly apiVersion: 'v1';
  readonly kind: 'Service';
  readonly metadata: NamespacedMetadata;
  readonly spec: Readonly<Record<string, unknown>>;
}

/** Accepts any fields, because the Service may also be meant for a cluster. */
export const externalServiceSpecSchema = z.record(z.string(), z.unknown());

export function isExternalNameService({
  apiVersion,
  kind,
  spec,
}: Readonly<Record<string, unknown>>): boolean {
  return apiVersion === 'v1' && kind === 'Service' && isRecord(spec) && spec['type'] === 'ExternalName';
}

import type { KubeObject, V1Namespace } from '#kube';
import { asModel, textMapOf } from '../read-fields.ts';

export interface NamespaceRecord {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** It is being deleted, and takes no new objects. */
  readonly isTerminating: boolean;
}

export function parseNamespace(object: KubeObject): NamespaceRecord {
  const { metadata } = asModel<V1Namespace>(object);
  return {
    name: metadata.name,
    labels: textMapOf(metadata.labels),
    isTerminating: typeof metadata.deletionTimestamp === 'string',
  };
}

import type { Cidr } from '#base';
import type { KubeObject, V1ServiceCIDR } from '#kube';
import { readNetworks } from './networks.ts';
import { asModel, fieldsOf, textsOf } from '../read-fields.ts';

/** A range that the cluster hands out to Services. */
export interface ServiceCidrRecord {
  readonly name: string;
  readonly cidrs: readonly Cidr[];
}

export function parseServiceCidr(object: KubeObject): ServiceCidrRecord {
  const { metadata, spec } = asModel<V1ServiceCIDR>(object);
  return { name: metadata.name, cidrs: readNetworks(textsOf(fieldsOf(spec).cidrs)) };
}

import type { IpAddress } from '#base';
import type { KubeObject, ListOptions, V1EndpointSlice } from '#kube';
import { readAddresses } from './networks.ts';
import { asModel, fieldsOf, listOf, textsOf } from '../read-fields.ts';

/** Selects the EndpointSlices in which the API servers announce themselves. */
export const apiServerSliceSelector: ListOptions = {
  namespace: 'default',
  labelSelector: 'kubernetes.io/service-name=kubernetes',
};

export interface ApiServerSliceRecord {
  readonly name: string;
  readonly addresses: readonly IpAddress[];
}

export function parseApiServerSlice(object: KubeObject): ApiServerSliceRecord {
  const { metadata, endpoints } = asModel<V1EndpointSlice>(object);
  return {
    name: metadata.name,
    addresses: readAddresses(listOf(endpoints).flatMap((endpoint) => textsOf(fieldsOf(endpoint).addresses))),
  };
}

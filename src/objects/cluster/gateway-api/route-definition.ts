import type { KubeObject, ListOptions, ResourceType } from '#kube';
import { fieldsOf, listOf } from '../read-fields.ts';
import { httpRouteType } from '../resource-types.ts';

export const crdType: ResourceType = {
  group: 'apiextensions.k8s.io',
  version: 'v1',
  kind: 'CustomResourceDefinition',
  plural: 'customresourcedefinitions',
  isNamespaced: false,
};

export const httpRouteCrdSelector: ListOptions = {
  fieldSelector: `metadata.name=${httpRouteType.plural}.${httpRouteType.group}`,
};

const retryPath = 'schema.openAPIV3Schema.properties.spec.properties.rules.items.properties.retry'.split('.');

/**
 * Reads whether the cluster's HTTPRoute CRD has the field `retry`. The CRD of the Gateway API's standard channel lacks
 * it, and the API server then drops that field from routes.
 */
export function parseHttpRouteCrd({ spec }: KubeObject): { readonly hasRetries: boolean } {
  const version = listOf(fieldsOf(spec)['versions']).find(
    (candidate) => fieldsOf(candidate)['name'] === httpRouteType.version,
  );
  return {
    hasRetries: retryPath.reduce<unknown>((value, key) => fieldsOf(value)[key], version) !== undefined,
  };
}

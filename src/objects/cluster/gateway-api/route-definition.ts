import type { KubeObject, ListOptions, ResourceType } from '#kube';
import { fieldsOf, listOf } from '../read-fields.ts';
import { httpRouteType } from '../resource-types.ts';

export const definitionType: ResourceType = {
  group: 'apiextensions.k8s.io',
  version: 'v1',
  kind: 'CustomResourceDefinition',
  plural: 'customresourcedefinitions',
  isNamespaced: false,
};

export const httpRouteDefinition: ListOptions = {
  fieldSelector: `metadata.name=${httpRouteType.plural}.${httpRouteType.group}`,
};

const retryPath = 'schema.openAPIV3Schema.properties.spec.properties.rules.items.properties.retry'.split('.');

/** The CRD of the standard channel lacks `retry`, and the API server then drops that field. */
export function parseRouteDefinition({ spec }: KubeObject): { readonly hasRetries: boolean } {
  const version = listOf(fieldsOf(spec)['versions']).find(
    (candidate) => fieldsOf(candidate)['name'] === httpRouteType.version,
  );
  return {
    hasRetries: retryPath.reduce<unknown>((value, key) => fieldsOf(value)[key], version) !== undefined,
  };
}

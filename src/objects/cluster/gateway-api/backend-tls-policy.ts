import type { Condition } from '#api';
import type { KubeObject } from '#kube';
import { readGatewayMetadata, type GatewayObject } from './gateway.ts';
import { conditionsOf } from '../read-conditions.ts';
import { fieldsOf, listOf, textOf, type Fields } from '../read-fields.ts';

/** A BackendTLSPolicy, which says how an L7 switch verifies the pods of a Service. */
export interface BackendTlsPolicyRecord extends GatewayObject {
  readonly targets: readonly TlsTarget[];
  /** The hostname that is sent as SNI. */
  readonly hostname: string;
  readonly caCertificateRefs: readonly CaCertificateRef[];
  /** `System`, or a value from a later API version. Undefined if the policy names its own CA certificates. */
  readonly wellKnownCaCertificates: string | undefined;
  /** The certificate must contain one of these names, or `hostname` if the list is empty. */
  readonly subjectAltNames: readonly { readonly type: string; readonly value: string }[];
  /** The keys of the implementation-specific options. */
  readonly options: readonly string[];
  /** One entry for each Gateway and controller. */
  readonly ancestors: readonly PolicyAncestor[];
}

export interface TlsTarget {
  readonly group: string;
  readonly kind: string;
  /** The name of an object in the policy's namespace. */
  readonly name: string;
  /** Undefined means all ports. */
  readonly portName: string | undefined;
}

export interface CaCertificateRef {
  readonly group: string;
  readonly kind: string;
  readonly name: string;
}

/** One controller's status of a policy for one Gateway. */
export interface PolicyAncestor {
  readonly ancestorRef: Fields;
  readonly controllerName: string;
  readonly conditions: readonly Condition[];
}

export function parseBackendTlsPolicy(object: KubeObject): BackendTlsPolicyRecord {
  const { targetRefs, validation, options } = fieldsOf(object['spec']);
  const { hostname, caCertificateRefs, wellKnownCACertificates, subjectAltNames } = fieldsOf(validation);
  return {
    ...readGatewayMetadata(object),
    targets: listOf(targetRefs).map((entry) => {
      const { group, kind, name, sectionName } = fieldsOf(entry);
      return {
        group: textOf(group) ?? '',
        kind: textOf(kind) ?? '',
        name: textOf(name) ?? '',
        portName: textOf(sectionName) || undefined,
      };
    }),
    hostname: textOf(hostname) ?? '',
    caCertificateRefs: listOf(caCertificateRefs).map((entry) => {
      const { group, kind, name } = fieldsOf(entry);
      return { group: textOf(group) ?? '', kind: textOf(kind) ?? '', name: textOf(name) ?? '' };
    }),
    wellKnownCaCertificates: textOf(wellKnownCACertificates) || undefined,
    subjectAltNames: listOf(subjectAltNames).map((entry) => {
      const { type, hostname: host, uri } = fieldsOf(entry);
      return { type: textOf(type) ?? '', value: textOf(type === 'Hostname' ? host : uri) ?? '' };
    }),
    options: Object.keys(fieldsOf(options)),
    ancestors: listOf(fieldsOf(object['status'])['ancestors']).map((entry) => {
      const ancestor = fieldsOf(entry);
      return {
        ancestorRef: fieldsOf(ancestor['ancestorRef']),
        controllerName: textOf(ancestor['controllerName']) ?? '',
        conditions: conditionsOf(ancestor),
      };
    }),
  };
}

import { tryParseIpAddress } from '#base';
import type { KubeObject, V1Service } from '#kube';
import { asModel, fieldsOf, listOf, textOf, textsOf } from '../read-fields.ts';
import { parseServicePort, type ServicePort } from './service.ts';

/** The ports of a Service of any type, which give names to the ports of its pods. */
export interface ServicePortsRecord {
  readonly namespace: string;
  readonly name: string;
  /** The DNS name of a Service of type ExternalName, which has no pods. It is in lower case, without a final dot. */
  readonly externalName?: string;
  readonly ports: readonly ServicePort[];
  /** `spec.externalIPs` in canonical form, if there are any. */
  readonly externalIps?: readonly string[];
  /** With `externalTrafficPolicy: Local`, the addresses in its status. */
  readonly localIps?: readonly string[];
  /** With `externalTrafficPolicy: Local`, the port on which each node reports whether it has ready pods. */
  readonly healthCheckNodePort?: number;
}

export function parseServicePorts(object: KubeObject): ServicePortsRecord {
  const { metadata, spec, status } = asModel<V1Service>(object);
  const { type, externalName, ports, externalIPs, healthCheckNodePort } = fieldsOf(spec);
  const externalIps = textsOf(externalIPs).map(canonicalAddress);
  const { ingress } = fieldsOf(fieldsOf(status)['loadBalancer']);
  const localIps =
    healthCheckNodePort === undefined
      ? []
      : listOf(ingress).flatMap((entry) => textOf(fieldsOf(entry)['ip']) ?? []);
  return {
    namespace: metadata.namespace ?? '',
    name: metadata.name,
    ...(type === 'ExternalName' && {
      externalName: (textOf(externalName) ?? '').toLowerCase().replace(/\.$/, ''),
    }),
    ports: listOf(ports).map((port) => parseServicePort(fieldsOf(port))),
    ...(externalIps.length > 0 && { externalIps }),
    ...(localIps.length > 0 && { localIps }),
    ...(typeof healthCheckNodePort === 'number' && { healthCheckNodePort }),
  };
}

/** Kubernetes also accepts IPv4 addresses with leading zeros, and as IPv4-mapped IPv6 addresses. */
function canonicalAddress(text: string): string {
  const withoutLeadingZeros = text.replace(/\b0+(?=\d)/g, '');
  const url = URL.parse(`http://[${withoutLeadingZeros}]`);
  const [, high, low] = /^\[::ffff:(\w+):(\w+)\]$/.exec(url?.hostname ?? '') ?? [];
  if (high === undefined || low === undefined) return tryParseIpAddress(withoutLeadingZeros) ?? text;
  return Buffer.from(high.padStart(4, '0') + low.padStart(4, '0'), 'hex').join('.');
}

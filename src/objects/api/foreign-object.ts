/** Objects in files that are meant for other programs, such as a Deployment or a Kustomization. */
import { isRecord } from '#base';
import { isExternalNameService } from './external-service/external-service.ts';
import { gatewayApiGroup } from './gateway/gateway.ts';
import { ingressApiVersion } from './ingress/ingress.ts';
import { readableKinds } from './parse-resource.ts';
import { apiGroup, defaultNamespace } from './schema/metadata.ts';
import { nearestWord } from './schema/nearest-word.ts';
import type { ObjectRef } from './schema/object-ref.ts';
import type { FieldPath } from './schema/problem.ts';
import { parsePasswords } from './secret/secret.ts';

export interface ForeignObject {
  /** Such as `Deployment shop/web (apps/v1)`. */
  readonly name: string;
  readonly skipReason: string;
  /** Whether skipping the object is worth a warning, because users may expect it to take effect. */
  readonly deservesWarning: boolean;
  /** A Service of type LoadBalancer as it was written, which `validate` can check for a cluster. */
  readonly service?: Fields;
  /** The objects that its `targetRef` or `targetRefs` name, as a policy does. Only kinds that we read are listed. */
  readonly targets: readonly { readonly ref: ObjectRef; readonly path: FieldPath }[];
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * Describes an object that is meant for another program, so that the caller can skip it.
 * Returns undefined for an object that we read, or that may be a misspelt one of those. Skipping such an object would
 * remove what it serves, whereas a parse error keeps its last good version.
 */
export function readForeignObject(value: unknown): ForeignObject | undefined {
  const { apiVersion, kind, metadata, spec } = fieldsOf(value);
  if (typeof apiVersion !== 'string' || typeof kind !== 'string') return undefined;
  if (!/^([a-z0-9.-]{1,253}\/)?v[a-z0-9]{1,62}$/.test(apiVersion) || !/^[A-Z]\w{0,62}$/.test(kind))
    return undefined;
  if (isExternalNameService(fieldsOf(value))) return undefined;
  const group = groupOf(apiVersion);
  const unusedReason = apiVersion === 'v1' ? explainUnusedData(kind, fieldsOf(value)) : undefined;
  const isIngress = kind === 'Ingress' || kind === 'IngressClass';
  if (
    isIngress
      ? apiVersion === ingressApiVersion
      : unusedReason === undefined && mayBeReadableKind(group, kind)
  )
    return undefined;
  const { name, namespace } = fieldsOf(metadata);
  const names = [namespace, name].filter((part) => typeof part === 'string' && /^[\w.:-]{1,253}$/.test(part));
  const isLoadBalancer = kind === 'Service' && fieldsOf(spec)['type'] === 'LoadBalancer';
  const needsCluster = group === gatewayApiGroup || isLoadBalancer;
  return {
    name: `${[kind, names.join('/')].join(' ').trim()} (${apiVersion})`,
    skipReason:
      unusedReason ??
      (needsCluster ? 'this kind takes effect only in a cluster' : 'it is for another program'),
    deservesWarning: group === gatewayApiGroup,
    ...(isLoadBalancer && { service: fieldsOf(value) }),
    targets: listTargets(
      fieldsOf(spec),
      typeof namespace === 'string' && namespace !== '' ? namespace : defaultNamespace,
    ),
  };
}

const coreKinds = ['Namespace', 'ConfigMap', 'Secret'];
const clusterOnlyKinds = ['TCPRoute', 'UDPRoute', 'BackendLBPolicy'];

/** Whether the group and kind are those of an object that we read from files, or look like a misspelling of them. */
function mayBeReadableKind(group: string, kind: string): boolean {
  if (group === gatewayApiGroup) return !clusterOnlyKinds.includes(kind);
  if (group.includes('lvs-operator') || (group === '' && nearestWord(kind, coreKinds) !== undefined))
    return true;
  // Istio has a VirtualService and a Gateway too, and MetalLB an AddressPool.
  if (!readableKinds.some((known) => known === kind) || group === 'networking.istio.io') return false;
  return (
    !group.includes('.') ||
    /lvs|k8s/.test(group) ||
    nearestWord(group, [apiGroup, gatewayApiGroup]) !== undefined
  );
}

/**
 * Returns why we do not read a Secret or ConfigMap; most belong to applications. Returns undefined if it may be meant
 * for us.
 */
function explainUnusedData(kind: string, object: Fields): string | undefined {
  const { apiVersion: _version, kind: _kind, metadata: _metadata, immutable: _immutable, ...rest } = object;
  const { type, data, stringData, binaryData: _binary, ...unknownFields } = rest;
  if (Object.keys(unknownFields).length > 0 || ![data, stringData].every((map) => isRecord(map ?? {})))
    return undefined;
  const keys = Object.keys({ ...fieldsOf(data), ...fieldsOf(stringData) });
  if (kind === 'ConfigMap' && !keys.some((key) => nearestWord(key, ['ca.crt']) !== undefined))
    return 'only ConfigMaps with ca.crt are read';
  const isTls = type === 'kubernetes.io/tls' || keys.includes('tls.crt') || keys.includes('tls.key');
  return kind === 'Secret' && !isTls && !parsePasswords(object)
    ? 'only TLS Secrets and hashes of passwords are read'
    : undefined;
}

function listTargets({ targetRef, targetRefs }: Fields, ownNamespace: string): ForeignObject['targets'] {
  const writtenTargets = [
    { target: targetRef, path: ['spec', 'targetRef'] },
    ...[targetRefs ?? []].flat().map((target, index) => ({ target, path: ['spec', 'targetRefs', index] })),
  ];
  return writtenTargets.flatMap(({ target, path }) => {
    const { apiVersion, kind: writtenKind, name, namespace = ownNamespace } = fieldsOf(target);
    // Autoscalers and others name the group of their target by its apiVersion.
    const { group = typeof apiVersion === 'string' ? groupOf(apiVersion) : '' } = fieldsOf(target);
    // Without a cluster, a reference to a Service means the RealServer of the same name.
    const kind =
      writtenKind === 'Service' ? 'RealServer' : readableKinds.find((known) => known === writtenKind);
    const isOurGroup = [apiGroup, gatewayApiGroup, '', 'core', null].some((known) => known === group);
    if (kind === undefined || !isOurGroup || typeof name !== 'string') return [];
    const isNamespaced =
      typeof namespace === 'string' &&
      !['GatewayClass', 'Namespace', 'AddressPool', 'BGPPeer'].includes(kind);
    return { ref: { kind, name, ...(isNamespaced && { namespace }) }, path };
  });
}

function groupOf(apiVersion: string): string {
  return apiVersion.slice(0, Math.max(0, apiVersion.indexOf('/')));
}

function fieldsOf(value: unknown): Fields {
  return isRecord(value) ? value : {};
}

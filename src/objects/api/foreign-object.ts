/** Objects in files that are meant for other programs, such as a Deployment or a Kustomization. */
import { isRecord } from '#base';
import { isExternalService } from './external-service/external-service.ts';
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
  readonly why: string;
  /** Whether users may expect it to take effect. */
  readonly isSurprising: boolean;
  /** A Service of type LoadBalancer as it was written, which `validate` can check for a cluster. */
  readonly service?: Fields;
  /** The objects that it would be a policy for, if they are ours. */
  readonly targets: readonly { readonly ref: ObjectRef; readonly path: FieldPath }[];
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * Returns undefined for an object that is ours, or may be ours with a typo. Skipping that would remove what it serves,
 * whereas an error keeps its last good version.
 */
export function readForeignObject(value: unknown): ForeignObject | undefined {
  const { apiVersion, kind, metadata, spec } = fieldsOf(value);
  if (typeof apiVersion !== 'string' || typeof kind !== 'string') return undefined;
  if (!/^([a-z0-9.-]{1,253}\/)?v[a-z0-9]{1,62}$/.test(apiVersion) || !/^[A-Z]\w{0,62}$/.test(kind))
    return undefined;
  if (isExternalService(fieldsOf(value))) return undefined;
  const group = groupOf(apiVersion);
  const why = apiVersion === 'v1' ? whyUnused(kind, fieldsOf(value)) : undefined;
  const isIngress = kind === 'Ingress' || kind === 'IngressClass';
  if (isIngress ? apiVersion === ingressApiVersion : why === undefined && mayBeOurs(group, kind))
    return undefined;
  const { name, namespace } = fieldsOf(metadata);
  const names = [namespace, name].filter((part) => typeof part === 'string' && /^[\w.:-]{1,253}$/.test(part));
  const isBalanced = kind === 'Service' && fieldsOf(spec)['type'] === 'LoadBalancer';
  const needsCluster = group === gatewayApiGroup || isBalanced;
  return {
    name: `${[kind, names.join('/')].join(' ').trim()} (${apiVersion})`,
    why: why ?? (needsCluster ? 'this kind takes effect only in a cluster' : 'it is for another program'),
    isSurprising: group === gatewayApiGroup,
    ...(isBalanced && { service: fieldsOf(value) }),
    targets: listTargets(
      fieldsOf(spec),
      typeof namespace === 'string' && namespace !== '' ? namespace : defaultNamespace,
    ),
  };
}

const coreKinds = ['Namespace', 'ConfigMap', 'Secret'];
const clusterOnlyKinds = ['TCPRoute', 'UDPRoute', 'BackendLBPolicy'];

function mayBeOurs(group: string, kind: string): boolean {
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

/** Most Secrets and ConfigMaps belong to applications. */
function whyUnused(kind: string, object: Fields): string | undefined {
  const { apiVersion: _version, kind: _kind, metadata: _metadata, immutable: _immutable, ...rest } = object;
  const { type, data, stringData, binaryData: _binary, ...unknown } = rest;
  if (Object.keys(unknown).length > 0 || ![data, stringData].every((map) => isRecord(map ?? {})))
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
  const written = [
    { target: targetRef, path: ['spec', 'targetRef'] },
    ...[targetRefs ?? []].flat().map((target, index) => ({ target, path: ['spec', 'targetRefs', index] })),
  ];
  return written.flatMap(({ target, path }) => {
    const { apiVersion, kind: writtenKind, name, namespace = ownNamespace } = fieldsOf(target);
    // Autoscalers and others name the group of their target by its apiVersion.
    const { group = typeof apiVersion === 'string' ? groupOf(apiVersion) : '' } = fieldsOf(target);
    // From files, a RealServer stands for the Service of its name.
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

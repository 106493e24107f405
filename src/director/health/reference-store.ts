import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { configMapType, secretType } from '#cluster';
import { isKubeError, type KubeClient, type KubeObject } from '#kube';
import type { ReferencedKind } from './referenced-object.ts';

/** Names a Secret or ConfigMap that health checks refer to. */
export interface ReferencedName {
  readonly kind: ReferencedKind;
  readonly namespace: string;
  readonly name: string;
}

/** Why an object cannot be used. `text` is a clause for use in a message. */
export interface ReferenceFailure {
  readonly reason: 'CheckReferenceDenied' | 'CheckReferenceNotFound';
  readonly text: string;
}

/** Where the certificates and keys of health checks, and the passwords of BGPPeers, come from. */
export interface ReferenceStore {
  /** @param keys the entries to read, besides those of a TLS Secret */
  get(object: ReferencedName, keys: ReadonlySet<string>): Promise<KubeObject>;
  /** Returns the object's name for messages. */
  nameOf(object: ReferencedName): string;
  /** Interprets an error from `get`. Returns undefined if it is inconclusive, so the object may still exist. */
  explain(error: unknown, object: ReferencedName): ReferenceFailure | undefined;
  /** The reason that messages give after an inconclusive error. */
  readonly unavailableReason: string;
}

const requestTimeoutMs = 5000;
const types = { ConfigMap: configMapType, Secret: secretType } as const;

/** Returns a store that reads Secrets and ConfigMaps from the API server. */
export function createClusterReferenceStore(client: Pick<KubeClient, 'get'>): ReferenceStore {
  const nameOf = ({ kind, name }: ReferencedName): string => `${kind} ${name}`;
  return {
    get: ({ kind, namespace, name }) =>
      client.get(types[kind], { namespace, name }, { timeoutMs: requestTimeoutMs }),
    nameOf,
    explain: (error, object) => {
      const { namespace } = object;
      if (isKubeError(error) && error.status === 403) {
        const text =
          `this director may not get ${nameOf(object)}; bind the ClusterRole lvs-operator-check-references to the ` +
          `directors' ServiceAccount in namespace ${namespace}`;
        return { reason: 'CheckReferenceDenied', text };
      }
      if (!isKubeError(error, 'LVS_KUBE_NOT_FOUND')) return undefined;
      const text = `there is no ${nameOf(object)} in namespace ${namespace}`;
      return { reason: 'CheckReferenceNotFound', text };
    },
    unavailableReason: 'the API server does not respond',
  };
}

/**
 * Returns a store that reads `NAMESPACE/NAME/ENTRY` files, laid out as Kubernetes mounts a Secret or ConfigMap.
 * Manifests are therefore the same with and without a cluster, and contain no private keys.
 */
export function createFolderReferenceStore(root: string): ReferenceStore {
  const pathOf = ({ namespace, name }: ReferencedName): string => join(root, namespace, name);
  return {
    get: async (object, keys) => {
      const folder = pathOf(object);
      await stat(folder);
      const isSecret = object.kind === 'Secret';
      const data: Record<string, string> = {};
      for (const key of isSecret ? ['tls.crt', 'tls.key', ...[...keys].filter(Boolean)] : keys) {
        const content = await readIfExists(join(folder, key));
        if (content !== undefined) data[key] = content.toString(isSecret ? 'base64' : 'utf8');
      }
      return { metadata: { name: object.name }, data, ...(isSecret ? { type: 'kubernetes.io/tls' } : {}) };
    },
    nameOf: pathOf,
    explain: (error, object) => {
      const code = codeOf(error);
      if (code === 'ENOENT' || code === 'ENOTDIR')
        return { reason: 'CheckReferenceNotFound', text: `there is no folder ${pathOf(object)}` };
      return code === 'EACCES' || code === 'EPERM'
        ? { reason: 'CheckReferenceDenied', text: `this director may not read ${pathOf(object)}` }
        : undefined;
    },
    unavailableReason: 'reading it fails',
  };
}

async function readIfExists(path: string): Promise<Buffer | undefined> {
  try {
    return await readFile(path);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined;
}

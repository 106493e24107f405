import { readDirectorStatus, type Condition } from '#api';
import { isEqualJson, type Logger } from '#base';
import {
  fieldsOf,
  directorType,
  parserOf,
  watchKind,
  type ClusterConnection,
  type WatchedKind,
} from '#cluster';
import type { KubeObject, ReflectorHealth } from '#kube';
import type { OwnDirectorSpec } from '../state/maintenance.ts';

/** The Director object of this node, with the metadata that a write of its status needs. */
export interface StoredDirector {
  readonly metadata: KubeObject['metadata'];
  readonly status: unknown;
  readonly conditions: readonly Condition[];
  /** The parsed spec, which keeps its identity while unchanged. Undefined if it was never readable. */
  readonly spec: OwnDirectorSpec | undefined;
}

export interface WatchOwnDirectorOptions {
  readonly connection: ClusterConnection;
  readonly nodeName: string;
  readonly logger: Logger;
  readonly onHealth: (health: ReflectorHealth) => void;
  /** Whether an earlier process knew the object. If so, a second list must confirm that it is gone. */
  readonly existedBefore: boolean;
}

/** Watches only the Director object of this node, after `start`. */
export function watchOwnDirector(options: WatchOwnDirectorOptions): WatchedKind<StoredDirector> {
  const { connection, nodeName, logger, onHealth, existedBefore } = options;
  let loggedGeneration: unknown = 'nothing';
  const logUnreadable = (generation: unknown, error: unknown): void => {
    if (generation === loggedGeneration) return;
    loggedGeneration = generation;
    logger.warn('the spec of this Director cannot be read; the last readable one stays in effect', { error });
  };
  const kind: WatchedKind<StoredDirector> = watchKind<StoredDirector>({
    connection,
    type: directorType,
    fieldSelector: `metadata.name=${nodeName}`,
    parse: (object) => {
      const { metadata, status } = object;
      const lastSpec = kind.store.get(nodeName)?.spec;
      const spec = readSpec(object, lastSpec, logUnreadable);
      return {
        metadata,
        status,
        conditions: readDirectorStatus({ status: fieldsOf(status) }).conditions,
        spec: isEqualJson(lastSpec, spec) && lastSpec !== undefined ? lastSpec : spec,
      };
    },
    logger,
    onHealth,
    expectsEntries: () => existedBefore,
  });
  return kind;
}

const parse = parserOf('Director');

/**
 * Reads the spec. A spec that cannot be read comes from a later release, and the last readable one stays in force. The
 * object itself must stay usable, because the director still writes its status.
 */
function readSpec(
  object: KubeObject,
  lastSpec: OwnDirectorSpec | undefined,
  logUnreadable: (generation: unknown, error: unknown) => void,
): OwnDirectorSpec | undefined {
  const { generation } = object.metadata;
  try {
    const { maintenance } = parse({ ...object, status: undefined }).spec;
    return { generation: typeof generation === 'number' ? generation : undefined, maintenance };
  } catch (error) {
    logUnreadable(generation, error);
    return lastSpec;
  }
}

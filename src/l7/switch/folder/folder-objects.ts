import type { FieldPath, ObjectRef } from '#api';
import type { Rejection } from '#plan';
import type { ServerAddress } from '../desired/server-choice.ts';
import type { SwitchObjects } from '../desired/switch-objects.ts';
import type { FolderRecords } from './records.ts';

/** The objects that the L7 switch reads from a folder of manifests, with what is needed to explain their problems. */
export interface FolderObjects extends SwitchObjects {
  readonly records: FolderRecords;
  /** Returns why an address may not be a server, or undefined if it may. */
  readonly serverProblemOf: (namespace: string, server: ServerAddress) => RouteObjectProblem | undefined;
}

/** A problem of a part of an object. Its path starts at that part. */
export interface RouteObjectProblem extends Pick<Rejection, 'reason' | 'message'> {
  readonly path?: FieldPath;
  /** @default 'error' */
  readonly severity?: Rejection['severity'];
}

/** Adds the object and the full field path to problems, so that `validate` can find the file and line. */
export function locateProblems(
  kind: ObjectRef['kind'],
  { namespace, name }: { readonly namespace: string; readonly name: string },
  part: FieldPath,
  problems: readonly RouteObjectProblem[],
): readonly Rejection[] {
  return problems.map(({ path = [], severity = 'error', reason, message }) => ({
    object: { kind, namespace, name },
    path: ['spec', ...part, ...path],
    severity,
    reason,
    message,
  }));
}

import { isLvsError } from '#base';
import { isKubeError } from '#kube';
import type { CommandIo } from '../command.ts';
import type { CommandSubject } from './subject.ts';
import type { OverviewTarget } from './view-flags.ts';

/**
 * Calls a function with the namespace that a command line means: the one in the object's name, else that of -n, else
 * that of the kubeconfig context. If the context's namespace has no such object, `default` is tried with a warning,
 * because scripts rely on that.
 * @param attempt throws LVS_KUBE_NOT_FOUND or returns undefined, without any effect, if the object is not there
 */
export async function withResolvedNamespace<T>(
  subject: CommandSubject,
  {
    target,
    io,
  }: {
    readonly target: Pick<OverviewTarget, 'namespace' | 'isContextNamespace'>;
    readonly io: Pick<CommandIo, 'err'>;
  },
  attempt: (namespace: string) => Promise<T>,
): Promise<T> {
  const first = attempt(subject.namespace ?? target.namespace ?? 'default');
  if (subject.namespace !== undefined || target.isContextNamespace !== true) return first;
  const isMissing = await first.then(
    (found) => found === undefined,
    (error: unknown) => isKubeError(error, 'LVS_KUBE_NOT_FOUND'),
  );
  if (!isMissing) return first;
  const found = await attempt('default').catch((error: unknown) => {
    if (isLvsError(error, 'LVS_KUBE_NOT_FOUND') || isLvsError(error, 'LVS_KUBE_DENIED')) return undefined;
    throw error;
  });
  if (found === undefined) return first;
  io.err(
    `Warning: the namespace ${target.namespace} of your context has no ${subject.kind} ${subject.name}, so that of the namespace default is used. Pass -n default to choose it.\n`,
  );
  return found;
}

import { formatErrorForUser, type Logger } from '#base';
import { isKubeError, type EventRecorder, type KubeError, type ObjectReference } from '#kube';

export interface WriteFailureReporterOptions {
  readonly logger: Logger;
  readonly recorder: Pick<EventRecorder, 'record'>;
  /** @returns the event reference for a key's object, or undefined if the object was deleted */
  readonly find: (key: string) => ObjectReference | undefined;
}

/**
 * Reports failed writes. It logs one line per kind and cause, because one wrong role can fail a thousand statuses, and
 * one line when they all succeed again. If the API server rejects a write, an event on the object gives the reason,
 * since its author cannot read the log.
 */
export class WriteFailureReporter {
  readonly #options: WriteFailureReporterOptions;
  /** The keys of the objects whose writes fail, by kind and then by the logged advice (`adviceFor`). */
  readonly #failing = new Map<string, Map<string, Set<string>>>();

  constructor(options: WriteFailureReporterOptions) {
    this.#options = options;
  }

  /** @param key `VirtualService default/web` */
  failed(key: string, error: unknown): void {
    // This is expected when the process loses the Lease, and no user can correct it.
    if (isKubeError(error, 'LVS_KUBE_NOT_LEADER')) return;
    // `isRejection` covers an invalid request, a missing permission, a quota, a policy and a webhook.
    if (isKubeError(error) && error.isRejection) this.#recordEvent(key, error);
    const advice = adviceFor(error);
    const ofKind = this.#failing.get(kindOf(key)) ?? new Map<string, Set<string>>();
    const keys = ofKind.get(advice);
    this.#failing.set(kindOf(key), ofKind.set(advice, (keys ?? new Set()).add(key)));
    if (keys !== undefined) return;
    const fields = { object: key, reason: formatErrorForUser(error) };
    if (isKubeError(error)) this.#options.logger.warn(advice, fields);
    else this.#options.logger.error(advice, { ...fields, error });
  }

  succeeded(key: string): void {
    const kind = kindOf(key);
    const ofKind = this.#failing.get(kind);
    if (ofKind === undefined) return;
    for (const [advice, keys] of ofKind) if (keys.delete(key) && keys.size === 0) ofKind.delete(advice);
    if (ofKind.size > 0) return;
    this.#failing.delete(kind);
    this.#options.logger.info('writes succeed again', { kind });
  }

  #recordEvent(key: string, { answer: serverMessage }: KubeError): void {
    const { recorder, find } = this.#options;
    const regarding = find(key);
    if (regarding === undefined) return;
    const note = `The API server rejects the controller's writes for it: ${serverMessage}`;
    recorder.record({ regarding, type: 'Warning', reason: 'WriteRefused', action: 'Write', note });
  }
}

function kindOf(key: string): string {
  return key.slice(0, key.indexOf(' '));
}

function adviceFor(error: unknown): string {
  if (!isKubeError(error)) return 'cannot reconcile; trying again';
  if (error.isRightMissing)
    return "not allowed by the API server; compare the controller's permissions with the documentation";
  // `LVS_KUBE_REFUSED` means that the API server finds the request itself invalid.
  if (error.code === 'LVS_KUBE_REFUSED')
    return 'refused by the API server; check that the CRDs match this version';
  if (error.isRejection) return 'not allowed by a quota, a policy or a webhook of the cluster; trying again';
  return 'cannot be written; trying again';
}

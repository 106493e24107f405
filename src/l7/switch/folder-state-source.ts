import { formatObjectRef } from '#api';
import { formatErrorForUser, type Clock } from '#base';
import {
  FolderSource,
  formatManifestProblem,
  formatPosition,
  formatOmitted,
  groupResources,
  withStandIns,
  type DrainedServers,
  type FolderSourceOptions,
  type FolderState,
} from '#manifests';
import { FolderTranslation } from './folder/translate-folder.ts';
import type { DesiredStateSource, HostFacts } from './desired-state-source.ts';
import type { DesiredSwitchState } from './desired/desired-state.ts';
import { listDnsProblems } from './desired/named-servers.ts';
import { SavedRoutes } from './saved-routes.ts';
import { systemCaCertificates } from './system-ca-certificates.ts';
import type { FoundSwitchProblem } from './switch-report.ts';

export interface FolderStateSourceOptions extends Omit<FolderSourceOptions, 'lastGood'> {
  /** Where the objects are saved, so that a restart with a broken file loses none. */
  readonly lastGoodFile: string;
  /** The servers that the command `drain server` has drained. @default none */
  readonly drainedServers?: DrainedServers;
}

/** Computes the desired state from a folder of manifests. */
export class FolderStateSource implements DesiredStateSource {
  readonly #source: FolderSource;
  readonly #clock: Clock;
  readonly #drained: DrainedServers | undefined;
  readonly #lastGood: SavedRoutes;
  #state: FolderState | undefined;
  #translation: FolderTranslation | undefined;

  constructor(options: FolderStateSourceOptions) {
    const lastGood = new SavedRoutes(options.lastGoodFile, options);
    this.#lastGood = lastGood;
    this.#clock = options.clock;
    this.#drained = options.drainedServers;
    // The callback gets each new state of the folder. It logs the notes that are new, and saves the objects.
    this.#source = new FolderSource({ ...options, lastGood }, (state) => {
      const logged = new Set(this.#state?.notices.map(formatManifestProblem));
      for (const note of state.notices
        .filter(({ severity }) => severity === 'note')
        .map(formatManifestProblem))
        if (!logged.has(note)) options.logger.info(note);
      this.#state = state;
      lastGood.save(state.objects);
    });
  }

  watch(onChange: () => void): void {
    this.#source.watch(onChange);
    this.#drained?.watch(() => {
      // `version` returns this object, so a copy makes the next reconcile compute the desired state again.
      this.#state &&= { ...this.#state };
      onChange();
    });
  }

  refresh(): void {
    this.#source.refresh();
  }

  version(): unknown {
    return this.#state;
  }

  compute(facts: HostFacts): DesiredSwitchState {
    // A rejected object is replaced by a stand-in, which makes its requests fail.
    const resources = groupResources(
      this.#state === undefined ? [] : withStandIns(this.#state),
      this.#state?.brokenObjects.values(),
    );
    const input = {
      ...(this.#drained?.apply(resources) ?? resources),
      ...facts,
      systemCaCertificates,
      nowMs: this.#clock.wallMs(),
    };
    const last = this.#translation;
    // A failed update may leave the translation half changed. It is forgotten first, so that it is gone even if the
    // constructor below throws.
    this.forgetTranslation();
    this.#translation = last?.update(input) === true ? last : new FolderTranslation(input);
    return this.#translation.desired;
  }

  forgetTranslation(): void {
    this.#translation = undefined;
  }

  problems({ rejections, dnsNames }: DesiredSwitchState): readonly FoundSwitchProblem[] {
    if (this.#state === undefined) return [];
    // `omittedCounts` counts the problems beyond the listed ones. `heldRemovals` counts the missing objects that stay until a
    // second read confirms their removal.
    const { problems, notices, omittedCounts, error, heldRemovals, objects } = this.#state;
    const toProblem = (message: string): FoundSwitchProblem => ({ message });
    return [
      ...(error === undefined ? [] : [toProblem(formatErrorForUser(error))]),
      ...[...problems, ...notices.filter(({ severity }) => severity === 'warning')].map((problem) => ({
        location: formatPosition(problem),
        object: problem.object && formatObjectRef(problem.object),
        message: problem.message,
        severity: problem.severity === 'error' ? ('error' as const) : ('warning' as const),
      })),
      ...formatOmitted({ ...omittedCounts, note: 0 }).map(toProblem),
      ...(heldRemovals === 0
        ? []
        : [
            toProblem(
              `The last reading lacks ${heldRemovals} objects; they stay until a second reading agrees.`,
            ),
          ]),
      // `shadowed` are the warnings about routes that get no clients, because older routes take all their requests.
      ...[...rejections, ...(this.#translation?.shadowed ?? [])].map(
        ({ path, reason, message, severity, ...rejection }) => {
          const object = formatObjectRef(rejection.object);
          const position = objects.get(object)?.locate(path);
          return { location: position && formatPosition(position), object, reason, message, severity };
        },
      ),
      ...listDnsProblems(dnsNames),
    ];
  }

  /** Only pods have a termination deadline, and manifests contain none. */
  deadlineOf(): undefined {}

  /** Does nothing, because `problems` reports the rejected certificates of manifest files. */
  reportRejectedCertificates(): void {}

  async close(): Promise<void> {
    this.#source.close();
    this.#drained?.close();
    this.#lastGood.flush();
  }
}

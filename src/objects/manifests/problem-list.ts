import { basename } from 'node:path';
import { formatObjectRef, type DirectorConfiguration, type FieldPath, type ObjectRef } from '#api';
import type { Problem } from '#base';
import { locateInDocument } from './manifest-document.ts';
import type { ManifestEntry } from './manifest-entry.ts';
import type { LocatedDocument } from './manifest-file.ts';
import { formatPosition, positionInDocument, type SourcePosition } from './position.ts';
import type { SkippedFile } from './scan-folder.ts';
import { CappedProblemList, type SeverityCounts, type Severity } from './capped-problem-list.ts';

/** A mistake in a file, or something in it that is skipped. */
export interface ManifestProblem extends SourcePosition, Problem {
  readonly severity: Severity;
  /** The object, or undefined if it cannot be named. */
  readonly object: ObjectRef | undefined;
}

/** The errors, warnings and other findings from one read of the manifest files. */
export interface ManifestReport {
  /** The errors. */
  readonly problems: readonly ManifestProblem[];
  /** The warnings and notes. */
  readonly notices: readonly ManifestProblem[];
  /** The number of further problems of each severity, which are not listed. */
  readonly omittedCounts: SeverityCounts;
  /** The valid DirectorConfigurations among the manifests. */
  readonly configurations: readonly {
    readonly position: SourcePosition;
    readonly value: DirectorConfiguration;
  }[];
  /** The Services of type LoadBalancer, which only a cluster serves. */
  readonly services?: readonly WrittenService[];
}

interface WrittenService {
  readonly position: SourcePosition;
  readonly value: Readonly<Record<string, unknown>>;
}

/** Returns a line such as `web.yaml:12:5: VirtualService default/web: spec.scheduler must be one of …`. */
export function formatManifestProblem(problem: ManifestProblem): string {
  const subject = problem.object === undefined ? '' : `${formatObjectRef(problem.object)}: `;
  return `${formatPosition(problem)}: ${subject}${problem.message}`;
}

/** An object of a manifest file, with its location in that file. */
export class WrittenObject {
  readonly file: string;
  readonly located: LocatedDocument;
  readonly entry: ManifestEntry;

  constructor(file: string, located: LocatedDocument, entry: ManifestEntry) {
    this.file = file;
    this.located = located;
    this.entry = entry;
  }

  locate(path: FieldPath): SourcePosition {
    return positionIn(this.file, this.located, locateInDocument(this.located.document, this.entry, path));
  }

  /**
   * Whether the entry is certainly not one of our resources: an object of another program (`foreign`), a
   * DirectorConfiguration or a kustomization, which need not state its kind.
   */
  get isNonResource(): boolean {
    const { foreign, configuration, ref, problems } = this.entry;
    if (foreign !== undefined || configuration !== undefined) return true;
    return (
      ref === undefined &&
      problems[0]?.reason === 'MissingField' &&
      /^kustomization\.ya?ml$/.test(basename(this.file))
    );
  }
}

function positionIn(file: string, located: LocatedDocument, offset: number): SourcePosition {
  return { file, ...positionInDocument({ ...located, text: located.document.text }, offset) };
}

type ProblemWithoutPosition = Pick<ManifestProblem, 'severity' | 'reason' | 'message'> & {
  readonly object?: ObjectRef | undefined;
};

/** Collects the errors, warnings and notes from one read of the manifest files, and builds the `ManifestReport`. */
export class ProblemList {
  readonly #list = new CappedProblemList<ManifestProblem>();
  readonly #configurations: ManifestReport['configurations'][number][] = [];
  readonly #services: WrittenService[] = [];

  addFailure(
    file: string,
    { message, ...position }: Omit<SourcePosition, 'file'> & { readonly message: string },
  ): void {
    this.#add(file, { severity: 'error', reason: 'FileUnreadable', message }, () => ({ file, ...position }));
  }

  addSkippedFile({ path: file, ...finding }: SkippedFile): void {
    this.#add(file, { ...finding, reason: 'FileSkipped' }, () => ({ file, line: 1, column: 1 }));
  }

  addDocument(file: string, located: LocatedDocument): void {
    const { yamlProblems, warnings } = located.document;
    for (const { offset, message, ref: object } of yamlProblems)
      this.#add(file, { severity: 'error', reason: 'InvalidYaml', message, object }, () =>
        positionIn(file, located, offset),
      );
    for (const { offset, message, ref: object } of warnings)
      this.#add(file, { severity: 'warning', reason: 'AmbiguousYaml', message, object }, () =>
        positionIn(file, located, offset),
      );
  }

  addObject(writtenObject: WrittenObject): void {
    const { ref: object, problems, moreProblems = 0, configuration } = writtenObject.entry;
    for (const { path, message, reason } of problems)
      this.#addAt(writtenObject, path, { severity: 'error', reason, message, object });
    this.#list.omitted.error += moreProblems;
    if (typeof configuration === 'object')
      this.#configurations.push({ position: writtenObject.locate(['kind']), value: configuration });
  }

  /**
   * Reports an entry that is not one of our resources. It is an error if the entry is a policy for one of them, which
   * would then be served without that policy.
   * @param isDefined whether the files define a resource with this key
   */
  addNonResource(writtenObject: WrittenObject, isDefined: (key: string) => boolean): void {
    const { foreign, configuration } = writtenObject.entry;
    if (configuration !== undefined) return this.addObject(writtenObject);
    const {
      name = 'Kustomization',
      skipReason = 'it is for another program',
      deservesWarning = false,
      targets = [],
    } = foreign ?? {};
    if (foreign?.service !== undefined)
      this.#services.push({
        value: foreign.service,
        // The position is computed lazily, because only `validate` needs it and it takes a second parse.
        get position() {
          return writtenObject.locate(['kind']);
        },
      });
    const reason = 'ForeignKind';
    const target = targets.find(({ ref }) => isDefined(formatObjectRef(ref)));
    if (target === undefined) {
      const severity = deservesWarning ? 'warning' : 'note';
      return this.#addAt(writtenObject, ['kind'], {
        severity,
        reason,
        message: `${name} is skipped: ${skipReason}`,
      });
    }
    const message =
      `${name} is for another program, so ${formatObjectRef(target.ref)} is served without it; ` +
      'remove it, or remove what it should protect';
    this.#addAt(writtenObject, target.path, { severity: 'error', reason, message });
  }

  /**
   * Reports an object that is defined twice. It is unknown which copy is right, so none is used and the last good
   * version stays in force.
   */
  addDuplicate(first: WrittenObject, copy: WrittenObject): void {
    const path = ['metadata', 'name'];
    this.#list.add('error', copy.file, () => ({
      ...copy.locate(path),
      severity: 'error',
      message: `is written at ${formatPosition(first.locate(path))} already; keep one of them`,
      reason: 'DuplicateObject',
      object: first.entry.ref,
    }));
  }

  finish(): ManifestReport {
    const listed = this.#list.listed.toSorted(compareProblems);
    return {
      problems: listed.filter(({ severity }) => severity === 'error'),
      notices: listed.filter(({ severity }) => severity !== 'error'),
      omittedCounts: this.#list.omitted,
      configurations: this.#configurations,
      ...(this.#services.length > 0 && { services: this.#services }),
    };
  }

  #addAt(writtenObject: WrittenObject, path: FieldPath, finding: ProblemWithoutPosition): void {
    this.#add(writtenObject.file, finding, () => writtenObject.locate(path));
  }

  #add(file: string, finding: ProblemWithoutPosition, locate: () => SourcePosition): void {
    this.#list.add(finding.severity, file, () => ({ ...locate(), object: undefined, ...finding }));
  }
}

function compareProblems(a: ManifestProblem, b: ManifestProblem): number {
  if (a.file !== b.file) return a.file < b.file ? -1 : 1;
  return a.line - b.line || a.column - b.column;
}

import { formatObjectRef, type ObjectRef } from '#api';
import { isEqualJson, type Logger, type Timers } from '#base';
import { tlsReferences, type ProbeSpec, type TlsReferences } from '#health/pure';
import { readReferencedPem, type ReferencedContent, type ReferencedKind } from './referenced-object.ts';
import type { ReferenceStore } from './reference-store.ts';

export interface CheckReferencesOptions {
  readonly store: ReferenceStore;
  readonly timers: Timers;
  /** 0 ≤ random() < 1 */
  readonly random: () => number;
  readonly logger: Logger;
  /** Called when a referenced object was read, changed, removed or became unreadable. */
  readonly onChange: () => void;
}

/** A check with references to Secrets or ConfigMaps of its namespace. */
export interface ReferenceUse {
  /** The VirtualService on which a missing object is reported. */
  readonly object: ObjectRef;
  readonly namespace: string;
  readonly references: TlsReferences;
}

/** Why a health check cannot run. */
export interface ReferenceProblem {
  readonly object: ObjectRef;
  readonly reason:
    'CheckReferenceDenied' | 'CheckReferenceNotFound' | 'CheckReferenceUnusable' | 'CheckReferenceUnread';
  readonly message: string;
}

/** One key of one Secret or ConfigMap. */
interface Reference {
  readonly field: 'caBundleRef' | 'clientCertificateRef';
  readonly kind: ReferencedKind;
  readonly namespace: string;
  readonly name: string;
  readonly key: string;
}

/** Why an object, or one key of it, cannot be used. `text` is a clause for use in a message. */
type ReadFailure = Pick<ReferenceProblem, 'reason'> & { readonly text: string };

/** The cached state of one Secret or ConfigMap. */
interface ReferencedObject {
  readonly kind: ReferencedKind;
  readonly namespace: string;
  readonly name: string;
  /** The keys that checks refer to. */
  keys: ReadonlySet<string>;
  /** The last readable value of each key. Its revision changes with it. */
  readonly values: Map<string, { readonly content: ReferencedContent; readonly revision: number }>;
  /** A problem with the whole object. */
  failure: ReadFailure | undefined;
  readonly keyFailures: Map<string, ReadFailure>;
  /** Whether a read has had a result yet: the object, or a failure. */
  hasResult: boolean;
  cancel: () => void;
}

/** A renewed certificate is in use after at most this time. */
const refreshMs = 60_000;
/** After a problem, the object is reread sooner, so that a new permission or object takes effect quickly. */
const retryMs = 15_000;
const jitterShare = 0.2;

/**
 * Reads the Secrets and ConfigMaps that the TLS settings of health checks refer to. It polls each object by name once a
 * minute instead of watching, so that a namespace only has to grant `get`. The contents are kept in memory only. While
 * the store is unreachable, the last readable value stays in use. When the store reports that the object does not exist
 * or that access is denied, the value is dropped.
 */
export class CheckReferences {
  readonly #options: CheckReferencesOptions;
  readonly #objects = new Map<string, ReferencedObject>();
  #uses: readonly ReferenceUse[] = [];
  #problems: readonly ReferenceProblem[] = [];
  #version = 0;
  #lastRevision = 0;
  #isClosed = false;
  readonly #filledSpecs = new WeakMap<ProbeSpec, ProbeSpec>();

  constructor(options: CheckReferencesOptions) {
    this.#options = options;
  }

  /** Changes whenever the results of `fillReferences` or `problems` may have changed. */
  get version(): number {
    return this.#version;
  }

  /** The checks that cannot run. Returns the same array while they are unchanged. */
  get problems(): readonly ReferenceProblem[] {
    return this.#problems;
  }

  /** Sets all references in use. New objects are read at once, unused ones are dropped. */
  setUses(uses: readonly ReferenceUse[]): void {
    this.#uses = uses;
    const desired = new Map<string, { reference: Reference; keys: Set<string> }>();
    for (const use of uses) {
      for (const reference of referencesOf(use)) {
        const id = idOf(reference);
        const known = desired.get(id);
        if (known === undefined) desired.set(id, { reference, keys: new Set([reference.key]) });
        else known.keys.add(reference.key);
      }
    }
    for (const [id, referenced] of this.#objects) if (!desired.has(id)) this.#drop(id, referenced);
    for (const [id, { reference, keys }] of desired) this.#track(id, reference, keys);
    this.#updateProblems();
  }

  /** Returns the probe with the contents of its references filled in, or `spec` itself while one is missing. */
  fillReferences(spec: ProbeSpec, namespace: string): ProbeSpec {
    const { tls } = spec;
    const references = tlsReferences(tls);
    if (tls === undefined || references === undefined) return spec;
    const lookups = referencesOf({ namespace, references }).map((reference) => ({
      reference,
      value: this.#objects.get(idOf(reference))?.values.get(reference.key),
    }));
    if (lookups.some(({ value }) => value === undefined)) return spec;
    const revision = lookups
      .map(({ reference, value }) => `${idOf(reference)} ${reference.key} ${value?.revision ?? 0}`)
      .join(', ');
    const lastFilledSpec = this.#filledSpecs.get(spec);
    if (lastFilledSpec !== undefined && lastFilledSpec.tls?.fetched?.revision === revision)
      return lastFilledSpec;
    const contents = lookups.flatMap(({ value }) => (value === undefined ? [] : [value.content]));
    const caCertificates = contents.find((content) => content.kind === 'authorities');
    const certificate = contents.find((content) => content.kind === 'certificate');
    const fetched = {
      revision,
      caBundle: caCertificates?.pem,
      clientCertificate: certificate && { certificate: certificate.certificate, key: certificate.key },
    };
    const filled = { ...spec, tls: { ...tls, fetched } };
    this.#filledSpecs.set(spec, filled);
    return filled;
  }

  /** Stops reading and drops all contents. */
  close(): void {
    this.#isClosed = true;
    for (const [id, referenced] of this.#objects) this.#drop(id, referenced);
  }

  #track(id: string, reference: Reference, keys: ReadonlySet<string>): void {
    const known = this.#objects.get(id);
    if (known !== undefined) {
      const hasNewKeys = [...keys].some((key) => !known.keys.has(key));
      known.keys = keys;
      for (const key of known.values.keys()) if (!keys.has(key)) known.values.delete(key);
      if (hasNewKeys) this.#schedule(known, 0);
      return;
    }
    const { kind, namespace, name } = reference;
    const referenced: ReferencedObject = {
      kind,
      namespace,
      name,
      keys,
      values: new Map(),
      failure: undefined,
      keyFailures: new Map(),
      hasResult: false,
      cancel: () => {},
    };
    this.#objects.set(id, referenced);
    this.#schedule(referenced, 0);
  }

  #drop(id: string, referenced: ReferencedObject): void {
    referenced.cancel();
    referenced.values.clear();
    this.#objects.delete(id);
  }

  #schedule(referenced: ReferencedObject, delayMs: number): void {
    referenced.cancel();
    if (this.#isClosed) return;
    const { timers, random } = this.#options;
    const jitter = 1 + (random() - 0.5) * jitterShare;
    referenced.cancel = timers.after(delayMs * jitter, () => void this.#read(referenced));
  }

  async #read(referenced: ReferencedObject): Promise<void> {
    const response = await this.#options.store
      .get(referenced, referenced.keys)
      .catch((error: unknown) => ({ error }));
    if (this.#objects.get(idOf(referenced)) !== referenced) return;
    const hasChanged =
      'error' in response
        ? this.#recordError(referenced, response.error)
        : this.#storeObject(referenced, response);
    const isUsable = referenced.failure === undefined && referenced.keyFailures.size === 0;
    this.#schedule(referenced, isUsable ? refreshMs : retryMs);
    if (!hasChanged) return;
    this.#updateProblems();
    this.#options.onChange();
  }

  /** Stores a fetched object. @returns whether anything changed */
  #storeObject(referenced: ReferencedObject, object: Parameters<typeof readReferencedPem>[1]): boolean {
    let hasChanged = referenced.failure !== undefined || !referenced.hasResult;
    referenced.hasResult = true;
    referenced.failure = undefined;
    const failuresBefore = [...referenced.keyFailures.values()].map(({ text }) => text).join();
    referenced.keyFailures.clear();
    for (const key of referenced.keys) {
      const reading = readReferencedPem(referenced.kind, object, key);
      if (!reading.ok) {
        const text = `${this.#options.store.nameOf(referenced)} ${reading.why}`;
        referenced.keyFailures.set(key, { reason: 'CheckReferenceUnusable', text });
        continue;
      }
      const last = referenced.values.get(key);
      if (last !== undefined && isEqualJson(last.content, reading.content)) continue;
      referenced.values.set(key, { content: reading.content, revision: ++this.#lastRevision });
      hasChanged = true;
    }
    return (
      hasChanged || failuresBefore !== [...referenced.keyFailures.values()].map(({ text }) => text).join()
    );
  }

  /** Records a failed request. @returns whether anything changed */
  #recordError(referenced: ReferencedObject, error: unknown): boolean {
    const before = referenced.failure?.reason;
    const hadValues = referenced.values.size > 0;
    const { store } = this.#options;
    const failure = store.explain(error, referenced);
    if (failure !== undefined) {
      referenced.failure = failure;
      referenced.values.clear();
    } else if (!hadValues) {
      const text = `${store.nameOf(referenced)} could not be read yet, as ${store.unavailableReason}`;
      referenced.failure = { reason: 'CheckReferenceUnread', text };
    }
    referenced.hasResult ||= referenced.failure !== undefined;
    return before !== referenced.failure?.reason || (hadValues && referenced.values.size === 0);
  }

  #updateProblems(): void {
    this.#version++;
    const before = this.#problems;
    const reportedBefore = new Set(
      before.map(({ object, message }) => `${formatObjectRef(object)} ${message}`),
    );
    const problems = this.#uses.flatMap((use) => this.#problemsOf(use));
    const isSame =
      problems.length === before.length &&
      problems.every(({ object, message }) => reportedBefore.has(`${formatObjectRef(object)} ${message}`));
    if (isSame) return;
    this.#problems = problems;
    for (const { object, reason, message } of problems) {
      const name = formatObjectRef(object);
      if (!reportedBefore.has(`${name} ${message}`))
        this.#options.logger.warn('a health check cannot run', { object: name, reason, detail: message });
    }
  }

  #problemsOf(use: ReferenceUse): readonly ReferenceProblem[] {
    return referencesOf(use).flatMap((reference) => {
      const referenced = this.#objects.get(idOf(reference));
      const failure = referenced?.failure ?? referenced?.keyFailures.get(reference.key);
      if (failure === undefined) return [];
      const consequence =
        referenced?.values.has(reference.key) === true
          ? 'The previous version is used'
          : 'Its real servers are not probed, and keep their state';
      const message = `healthCheck: ${reference.field}: ${failure.text} (docs/guides/health-checks.md). ${consequence}.`;
      return [{ object: use.object, reason: failure.reason, message }];
    });
  }
}

function referencesOf({
  namespace,
  references: { caBundle, clientCertificate },
}: Pick<ReferenceUse, 'namespace' | 'references'>): readonly Reference[] {
  return [
    ...(caBundle === undefined
      ? []
      : [
          {
            field: 'caBundleRef',
            kind: 'ConfigMap',
            namespace,
            name: caBundle.name,
            key: caBundle.key,
          } as const,
        ]),
    ...(clientCertificate === undefined
      ? []
      : [
          {
            field: 'clientCertificateRef',
            kind: 'Secret',
            namespace,
            name: clientCertificate.name,
            // A Secret has fixed keys, so the reference names none.
            key: '',
          } as const,
        ]),
  ];
}

function idOf({ kind, namespace, name }: Pick<ReferencedObject, 'kind' | 'namespace' | 'name'>): string {
  return `${kind} ${namespace}/${name}`;
}

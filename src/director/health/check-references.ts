import { formatObjectRef, type ObjectRef } from '#api';
import { isEqualJson, type Logger, type Timers } from '#base';
import { tlsReferences, type ProbeSpec, type TlsReferences } from '#health/pure';
import { readPart, type ReferencedContent, type ReferredKind } from './referenced-object.ts';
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
  readonly kind: ReferredKind;
  readonly namespace: string;
  readonly name: string;
  readonly key: string;
}

type Trouble = Pick<ReferenceProblem, 'reason'> & { readonly text: string };

/** The cached state of one Secret or ConfigMap. */
interface ReferencedObject {
  readonly kind: ReferredKind;
  readonly namespace: string;
  readonly name: string;
  /** The keys that checks refer to. */
  keys: ReadonlySet<string>;
  /** The last readable value of each key. Its revision changes with it. */
  readonly parts: Map<string, { readonly content: ReferencedContent; readonly revision: number }>;
  /** A problem with the whole object. */
  trouble: Trouble | undefined;
  readonly partTroubles: Map<string, Trouble>;
  /** Whether the store has responded, with the object or with an error. */
  isAnswered: boolean;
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
  readonly #filled = new WeakMap<ProbeSpec, ProbeSpec>();

  constructor(options: CheckReferencesOptions) {
    this.#options = options;
  }

  /** Changes whenever the results of `fill` or `problems` may have changed. */
  get version(): number {
    return this.#version;
  }

  /** The checks that cannot run. Returns the same array while they are unchanged. */
  get problems(): readonly ReferenceProblem[] {
    return this.#problems;
  }

  /** Sets all references in use. New objects are read at once, unused ones are dropped. */
  want(uses: readonly ReferenceUse[]): void {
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
    for (const [id, { reference, keys }] of desired) this.#hold(id, reference, keys);
    this.#updateProblems();
  }

  /** Returns the probe with the contents of its references filled in, or `spec` itself while one is missing. */
  fill(spec: ProbeSpec, namespace: string): ProbeSpec {
    const { tls } = spec;
    const references = tlsReferences(tls);
    if (tls === undefined || references === undefined) return spec;
    const found = referencesOf({ namespace, references }).map((reference) => ({
      reference,
      part: this.#objects.get(idOf(reference))?.parts.get(reference.key),
    }));
    if (found.some(({ part }) => part === undefined)) return spec;
    const revision = found
      .map(({ reference, part }) => `${idOf(reference)} ${reference.key} ${part?.revision ?? 0}`)
      .join(', ');
    const last = this.#filled.get(spec);
    if (last !== undefined && last.tls?.fetched?.revision === revision) return last;
    const contents = found.flatMap(({ part }) => (part === undefined ? [] : [part.content]));
    const caCertificates = contents.find((content) => content.kind === 'authorities');
    const certificate = contents.find((content) => content.kind === 'certificate');
    const fetched = {
      revision,
      caBundle: caCertificates?.pem,
      clientCertificate: certificate && { certificate: certificate.certificate, key: certificate.key },
    };
    const filled = { ...spec, tls: { ...tls, fetched } };
    this.#filled.set(spec, filled);
    return filled;
  }

  /** Stops reading and drops all contents. */
  close(): void {
    this.#isClosed = true;
    for (const [id, referenced] of this.#objects) this.#drop(id, referenced);
  }

  #hold(id: string, reference: Reference, keys: ReadonlySet<string>): void {
    const known = this.#objects.get(id);
    if (known !== undefined) {
      const hasNews = [...keys].some((key) => !known.keys.has(key));
      known.keys = keys;
      for (const key of known.parts.keys()) if (!keys.has(key)) known.parts.delete(key);
      if (hasNews) this.#schedule(known, 0);
      return;
    }
    const { kind, namespace, name } = reference;
    const referenced: ReferencedObject = {
      kind,
      namespace,
      name,
      keys,
      parts: new Map(),
      trouble: undefined,
      partTroubles: new Map(),
      isAnswered: false,
      cancel: () => {},
    };
    this.#objects.set(id, referenced);
    this.#schedule(referenced, 0);
  }

  #drop(id: string, referenced: ReferencedObject): void {
    referenced.cancel();
    referenced.parts.clear();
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
    const found = await this.#options.store
      .get(referenced, referenced.keys)
      .catch((error: unknown) => ({ error }));
    if (this.#objects.get(idOf(referenced)) !== referenced) return;
    const hasChanged = 'error' in found ? this.#miss(referenced, found.error) : this.#take(referenced, found);
    const isWell = referenced.trouble === undefined && referenced.partTroubles.size === 0;
    this.#schedule(referenced, isWell ? refreshMs : retryMs);
    if (!hasChanged) return;
    this.#updateProblems();
    this.#options.onChange();
  }

  /** Stores a fetched object. @returns whether anything changed */
  #take(referenced: ReferencedObject, object: Parameters<typeof readPart>[1]): boolean {
    let hasChanged = referenced.trouble !== undefined || !referenced.isAnswered;
    referenced.isAnswered = true;
    referenced.trouble = undefined;
    const before = [...referenced.partTroubles.values()].map(({ text }) => text).join();
    referenced.partTroubles.clear();
    for (const key of referenced.keys) {
      const reading = readPart(referenced.kind, object, key);
      if (!reading.ok) {
        const text = `${this.#options.store.nameOf(referenced)} ${reading.why}`;
        referenced.partTroubles.set(key, { reason: 'CheckReferenceUnusable', text });
        continue;
      }
      const last = referenced.parts.get(key);
      if (last !== undefined && isEqualJson(last.content, reading.content)) continue;
      referenced.parts.set(key, { content: reading.content, revision: ++this.#lastRevision });
      hasChanged = true;
    }
    return hasChanged || before !== [...referenced.partTroubles.values()].map(({ text }) => text).join();
  }

  /** Records a failed request. @returns whether anything changed */
  #miss(referenced: ReferencedObject, error: unknown): boolean {
    const before = referenced.trouble?.reason;
    const hadParts = referenced.parts.size > 0;
    const { store } = this.#options;
    const trouble = store.explain(error, referenced);
    if (trouble !== undefined) {
      referenced.trouble = trouble;
      referenced.parts.clear();
    } else if (!hadParts) {
      const text = `${store.nameOf(referenced)} could not be read yet, as ${store.silence}`;
      referenced.trouble = { reason: 'CheckReferenceUnread', text };
    }
    referenced.isAnswered ||= referenced.trouble !== undefined;
    return before !== referenced.trouble?.reason || (hadParts && referenced.parts.size === 0);
  }

  #updateProblems(): void {
    this.#version++;
    const before = this.#problems;
    const known = new Set(before.map(({ object, message }) => `${formatObjectRef(object)} ${message}`));
    const problems = this.#uses.flatMap((use) => this.#problemsOf(use));
    const isSame =
      problems.length === before.length &&
      problems.every(({ object, message }) => known.has(`${formatObjectRef(object)} ${message}`));
    if (isSame) return;
    this.#problems = problems;
    for (const { object, reason, message } of problems) {
      const name = formatObjectRef(object);
      if (!known.has(`${name} ${message}`))
        this.#options.logger.warn('a health check cannot run', { object: name, reason, detail: message });
    }
  }

  #problemsOf(use: ReferenceUse): readonly ReferenceProblem[] {
    return referencesOf(use).flatMap((reference) => {
      const referenced = this.#objects.get(idOf(reference));
      const trouble = referenced?.trouble ?? referenced?.partTroubles.get(reference.key);
      if (trouble === undefined) return [];
      const consequence =
        referenced?.parts.has(reference.key) === true
          ? 'The previous version is used'
          : 'Its real servers are not probed, and keep their state';
      const message = `healthCheck: ${reference.field}: ${trouble.text} (docs/guides/health-checks.md). ${consequence}.`;
      return [{ object: use.object, reason: trouble.reason, message }];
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
            key: '',
          } as const,
        ]),
  ];
}

function idOf({ kind, namespace, name }: Pick<ReferencedObject, 'kind' | 'namespace' | 'name'>): string {
  return `${kind} ${namespace}/${name}`;
}

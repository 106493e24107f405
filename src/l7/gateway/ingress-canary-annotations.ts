/** The annotations that say which requests a canary gets. As in ingress-nginx, a malformed one is skipped. */
import { findPatternProblem, type CanaryTest, type HeaderTest } from '#api';
import {
  advisePermission,
  isTrue,
  nginxPrefix,
  readCount,
  type OtherAnnotation,
  type Reader,
} from './ingress-settings.ts';

const defaultTotal = 100;
const permission = advisePermission('serveCanaries', 'serve-canaries');
const namePattern = /^[-\w.~]{1,256}$/;

/** Each returns why a value has no effect. */
const checks: Readonly<Record<string, (value: string, other: OtherAnnotation) => string | undefined>> = {
  'canary-weight': (value) => (readCount(value) === undefined ? 'it must be a whole number' : undefined),
  'canary-weight-total': (value) =>
    (readCount(value) ?? 0) < defaultTotal ? `it must be a whole number from ${defaultTotal}` : undefined,
  'canary-by-header': (value) => (namePattern.test(value) ? undefined : 'it must be the name of a header'),
  'canary-by-cookie': (value) => (namePattern.test(value) ? undefined : 'it must be the name of a cookie'),
  'canary-by-header-value': (value, other) => {
    if (other('canary-by-header') === undefined) return 'it needs canary-by-header';
    return /^[^\p{Cc}]{1,1024}$/u.test(value) ? undefined : 'it must be one line of up to 1024 characters';
  },
  'canary-by-header-pattern': (value, other) => {
    if (other('canary-by-header') === undefined) return 'it needs canary-by-header';
    if (other('canary-by-header-value') !== undefined) return 'canary-by-header-value replaces it';
    const problem = findPatternProblem(toSearch(value));
    return problem && `it ${problem}`;
  },
};

export function isOfCanary(key: string): boolean {
  return key.startsWith(`${nginxPrefix}canary`);
}

export const canaryReaders: Readonly<Record<string, Reader>> = {
  canary: (value, settings, other, { servesCanaries }) => {
    settings.isCanary = isTrue(value);
    if (!settings.isCanary) return undefined;
    if (servesCanaries !== true)
      return { warns: `is not permitted, so this Ingress gets no requests: ${permission}` };
    const valid: OtherAnnotation = (name) => {
      const written = other(name);
      return written !== undefined && checks[name]?.(written, other) === undefined ? written : undefined;
    };
    const total = Number(valid('canary-weight-total') ?? defaultTotal);
    const weight = Math.min(Number(valid('canary-weight') ?? 0), total);
    settings.canary = { tests: [...listHeaderTests(other, valid), ...listCookieTests(valid)], weight, total };
    return undefined;
  },
  ...Object.fromEntries(
    Object.entries(checks).map(([name, check]): [string, Reader] => [
      name,
      (value, _settings, other, { servesCanaries }) => {
        const obstacle = servesCanaries === true ? check(value, other) : permission;
        const why = isTrue(other('canary') ?? '') ? obstacle : 'it needs canary: "true"';
        return why === undefined ? undefined : { warns: `has no effect: ${why}` };
      },
    ]),
  ),
};

/** ingress-nginx finds a pattern anywhere in a value. A `.*` at either end adds only steps then. */
function toSearch(pattern: string): string {
  const [, flag = '', rest = ''] = /^(\(\?i\))?(.*)$/s.exec(pattern) ?? [];
  const core = rest.replace(/^\^?\.\*(?![?+])/, '').replace(/(?<!\\)\.\*\$?$/, '');
  return `${flag}${/^\^[^|]*(?:\([^()]*\)[^|]*)*$/.test(core) ? '' : '.*'}(?:${core})`;
}

function alwaysOrNever(testFor: (word: string) => HeaderTest): readonly CanaryTest[] {
  return ['always', 'never'].map((word) => ({ header: testFor(word), isForCanary: word === 'always' }));
}

/** @param valid returns only the annotations that have an effect */
function listHeaderTests(other: OtherAnnotation, valid: OtherAnnotation): readonly CanaryTest[] {
  const written = valid('canary-by-header')?.toLowerCase();
  const [value, pattern] = [valid('canary-by-header-value'), valid('canary-by-header-pattern')];
  // nginx does not tell "_" from "-" in the name.
  const names = written === undefined ? [] : new Set([written, written.replaceAll('_', '-')]);
  return [...names].flatMap((name): readonly CanaryTest[] => {
    if (value !== undefined) return [{ header: { type: 'Exact', name, value }, isForCanary: true }];
    if (pattern !== undefined)
      return [{ header: search(name, toSearch(pattern), `${name} ~ ${pattern}`), isForCanary: true }];
    const isMalformed = (other('canary-by-header-value') ?? other('canary-by-header-pattern')) !== undefined;
    return isMalformed ? [] : alwaysOrNever((word) => ({ type: 'Exact', name, value: word }));
  });
}

function listCookieTests(valid: OtherAnnotation): readonly CanaryTest[] {
  const name = valid('canary-by-cookie');
  if (name === undefined) return [];
  // nginx ignores the case of a cookie's name, but not that of its value.
  const anyCase = name.replaceAll(/[a-z.]/gi, (one) => `[${one.toLowerCase()}${one.toUpperCase()}]`);
  return alwaysOrNever((word) =>
    search('cookie', `(?:.*;)? *${anyCase}=${word}(?:;|$)`, `cookie ${name}=${word}`),
  );
}

function search(name: string, value: string, label: string): HeaderTest {
  return { type: 'RegularExpression', name, value, isOpenEnded: true, label };
}

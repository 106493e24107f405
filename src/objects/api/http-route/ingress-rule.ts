/**
 * This file has extra fields for the route rules that are translated from Ingresses, to express what an HTTPRoute
 * cannot. No user writes them.
 * `MatchPrecedence` sets the precedence of a match among the matches of its host.
 */
import type { Cidr } from '#base';

export interface MatchPrecedence {
  /** The matches of the Ingresses of one host are tried by descending rank, whatever their types. */
  readonly rank?: number;
  /** Against other matches, this match counts as a path prefix of this length. Infinity also outranks exact paths. */
  readonly prefixLength?: number;
  /** The text with which all matching paths begin. Unlike a path prefix, it may end within a segment. */
  readonly start?: string;
  /** Whether a request may also match with its path in lower case. */
  readonly ignoresCase?: boolean;
  /**
   * The matches of a host are ordered twice: by rank, as nginx does, and by path length. A request must pass
   * authentication or source ranges if its first match in either order requires that. If this field is set, the match
   * takes part in only one of the orders.
   */
  readonly onlyBy?: 'Rank' | 'Length';
}

/**
 * What the annotations of an Ingress do to a request. A template is text with the `templateVariables`, and with `$1` to
 * `$9` for the groups of `pattern`.
 */
export interface IngressActions {
  /** A regular expression for the path, whose groups the templates can use. */
  readonly pattern?: string;
  /** A template for the path and, after a `?`, for parameters that precede the client's. */
  readonly rewrite?: string;
  /** `location` is a template. */
  readonly redirect?: { readonly status: number; readonly location: string; readonly keepsQuery: boolean };
  /** `secret` is the Secret with the passwords, as `namespace/name`. */
  readonly basicAuth?: { readonly secret: string; readonly realm: string };
  readonly responseHeaders?: readonly ResponseHeader[];
  /** Whether its backend has the session cookie, even if the Gateway's policy asks for none. */
  readonly isSticky?: boolean;
  readonly maxBodyBytes?: number;
  readonly rateLimit?: RateLimit;
}

/** Each client has one leaky bucket for each rate, and a request must fit into all of them. */
export interface RateLimit {
  /** The Ingress whose rules share the buckets, as `namespace/name`. */
  readonly ingress: string;
  readonly rates: readonly RequestRate[];
  readonly exempt: readonly Cidr[];
}

export interface RequestRate {
  readonly requests: number;
  readonly per: 'second' | 'minute';
  /** By how many requests a client may be ahead of the rate. */
  readonly burst: number;
}

/** Which requests of a rule go to its second backend, that of a canary Ingress as in ingress-nginx. */
export interface Canary {
  /** The canary Ingress, as `namespace/name`. */
  readonly ingress: string;
  /** The first test that a request matches decides which backend gets it. */
  readonly tests: readonly CanaryTest[];
  /** Of the requests that match no test, the canary gets the share `weight` / `total`. */
  readonly weight: number;
  readonly total: number;
}

export interface CanaryTest {
  readonly header: HeaderTest;
  readonly isForCanary: boolean;
}

export interface HeaderTest {
  readonly type: 'Exact' | 'RegularExpression';
  readonly name: string;
  readonly value: string;
  /** Whether the regular expression needs to match only the beginning of the header. */
  readonly isOpenEnded?: boolean;
  /** What users read instead of a generated expression. */
  readonly label?: string;
}

export interface ResponseHeader {
  /** `AddToSuccess` leaves out responses with an error status. */
  readonly action: 'Set' | 'Add' | 'AddToSuccess' | 'Remove';
  readonly name: string;
  readonly value: string;
}

const templateVariables = ['scheme', 'host', 'http_host', 'request_uri', 'uri'] as const;
export type TemplateVariable = (typeof templateVariables)[number];
export type TemplatePart =
  { readonly text: string } | { readonly group: number } | { readonly variable: TemplateVariable };

/**
 * Splits a template into text, group references and variables. Returns undefined if it has an unknown variable, or does
 * not fit into a URL.
 */
export function parseTemplate(template: string): readonly TemplatePart[] | undefined {
  const parts = (template.match(/\$\d|\$\w*|[^$]+/g) ?? []).map((text): TemplatePart | undefined => {
    if (!text.startsWith('$')) return { text };
    const variable = templateVariables.find((name) => text === `$${name}`);
    return /^\$[1-9]$/.test(text) ? { group: Number(text[1]) } : variable && { variable };
  });
  const isValid = /^[!#-[\]-~]{1,1024}$/.test(template) && parts.length <= 20;
  return isValid && parts.every((part) => part !== undefined) ? parts : undefined;
}

/** What the readers of annotations share: their result, their signature, and the spellings of values. */
import {
  apiGroup,
  parseSourceRanges,
  type Canary,
  type HttpRouteFilter,
  type RateLimit,
  type ResponseHeader,
  type SourceRanges,
} from '#api';
import { formatCidr, type Cidr } from '#base';
import { readNetworks, type IngressOrigin, type IngressPermissions } from '#cluster';
import type { IngressAuth } from './ingress-auth.ts';
import type { RedirectStatus } from './ingress-targets.ts';

export const nginxPrefix = 'nginx.ingress.kubernetes.io/';

/** What the annotations of an Ingress ask for. */
export interface IngressSettings {
  /** Which hosts redirect HTTP to HTTPS. */
  redirectsToHttps: 'Never' | 'WithTls' | 'Always';
  usesRegex: boolean;
  rewriteTarget?: string;
  appRoot?: string;
  /** It replaces the backends. */
  redirect?: { readonly annotation: string; readonly url: string; readonly status: RedirectStatus };
  timeoutSeconds?: number;
  sourceRanges?: SourceRanges;
  deniedRanges?: readonly Cidr[];
  maxBodyBytes?: number;
  rateLimit?: Omit<RateLimit, 'ingress'>;
  auth?: IngressAuth;
  basicAuth?: { readonly namespace: string | undefined; readonly name: string; readonly realm: string };
  isPassthrough?: boolean;
  isSticky?: boolean;
  isGrpc: boolean;
  needsTls: boolean;
  /** Whether TLS to its servers needs a BackendTLSPolicy, whatever its class allows. */
  verifiesServers: boolean;
  isCanary: boolean;
  /** Set if it is a canary, and its class serves them. */
  canary?: Omit<Canary, 'ingress'>;
  hostClosure?: IngressOrigin['hostClosure'];
  aliases?: readonly string[];
  readonly filters: HttpRouteFilter[];
  readonly responseHeaders: ResponseHeader[];
}

/** What the effect of an annotation depends on: the permissions of the class, and its Gateway. */
export interface IngressContext extends IngressPermissions {
  /** Set if SNAT hides the clients of the Gateway. It says how to end that, as the end of a sentence. */
  readonly snatRemedy?: string | undefined;
}

/** Each text is the rest of a sentence about the annotation. */
export type Effect = { readonly closes: string } | { readonly warns: string } | undefined | void;

/** Returns the value of another annotation, by its name without the prefix. */
export type OtherAnnotation = (name: string) => string | undefined;

export type Reader = (
  value: string,
  settings: IngressSettings,
  other: OtherAnnotation,
  context: IngressContext,
) => Effect;

/** Returns the end of a sentence that says how to give a class a permission. */
export function advisePermission(chartValue: string, annotation: string): string {
  return `set the chart value ingress.${chartValue}, or give the IngressClass the annotation ${apiGroup}/${annotation}: "true"`;
}

/** The spellings that Go accepts. */
export function isTrue(value: string): boolean {
  return /^(?:1|t|true)$/i.test(value);
}

export function isFalse(value: string): boolean {
  return /^(?:0|f|false)$/i.test(value);
}

export function splitList(value: string): readonly string[] {
  return value.split(',').flatMap((item) => item.trim() || []);
}

/** Returns undefined unless the text is a whole number. */
export function readCount(value: string | undefined): number | undefined {
  return /^\+?\d{1,15}$/.test(value ?? '') ? Number(value) : undefined;
}

export const listRule = 'must list up to 1000 networks, such as 192.0.2.0/24';

/** Returns undefined if the list is malformed. As in nginx, a network may have host bits. */
export function readCidrs(value: string): readonly Cidr[] | undefined {
  const items = splitList(value.replaceAll(/\s/g, ',')).map(
    (item) => readNetworks([item]).map(formatCidr)[0] ?? item,
  );
  const { cidrs, problem } = parseSourceRanges(items.join());
  return problem === undefined ? cidrs : undefined;
}

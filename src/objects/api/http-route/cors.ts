import type * as z from 'zod';
import { choice, fields, flag, integer, list, text } from '../schema/fields.ts';

export const httpMethods = [
  'GET',
  'HEAD',
  'POST',
  'PUT',
  'DELETE',
  'CONNECT',
  'OPTIONS',
  'TRACE',
  'PATCH',
] as const;

const maxEntries = 64;

/** A list in which `*` stands for all values, so it must be the only entry. */
function listOrWildcard<Item extends z.ZodType<string>>(item: Item) {
  return list(item, 0, maxEntries)
    .refine(
      (items) => items.length < 2 || items.every((entry) => entry !== '*'),
      'must not have "*" beside other entries',
    )
    .default([]);
}

const origin = text(
  'an origin such as https://app.example.org, https://*.example.org:8443 or "*"',
  /^(?:\*|https?:\/\/(?:\*|(?:\*\.)?(?:[A-Za-z0-9-]+\.)*[A-Za-z0-9-]+)(?::[0-9]{1,5})?)$/,
  253,
);

const headerName = text('the name of a header, or "*"', /^[-\w!#$%&'*+.^`|~]+$/, 256);
/** The names become one header value, and HAProxy rejects a much longer one. */
const fitsHeader = (names: readonly string[]) => names.join(', ').length <= 4096;
const tooLongMessage = 'must have at most 4096 characters in all';

export const corsSchema = fields({
  allowOrigins: listOrWildcard(origin),
  allowCredentials: flag().default(false),
  allowMethods: listOrWildcard(choice([...httpMethods, '*'])),
  allowHeaders: listOrWildcard(headerName).refine(fitsHeader, tooLongMessage),
  exposeHeaders: list(headerName, 0, maxEntries).refine(fitsHeader, tooLongMessage).default([]),
  maxAge: integer(1, 2 ** 31 - 1).default(5),
});

/**
 * The settings of a CORS filter, with two extensions for Ingresses. `allowMethods` may name any method. With
 * `isWildcardOneLabel`, the `*` of an origin matches only one DNS label.
 */
export type CorsSettings = Omit<z.output<typeof corsSchema>, 'allowMethods'> & {
  allowMethods: string[];
  isWildcardOneLabel?: boolean;
};

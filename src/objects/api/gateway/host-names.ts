import { text } from '../schema/fields.ts';

function hostName(pattern: RegExp, description: string) {
  return text(description, pattern, 253);
}

/** A host name without a wildcard: PreciseHostname in the Gateway API. */
export const preciseHostName = () =>
  hostName(/^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/, 'a host name');

/** A host name that may begin with the wildcard `*.`. */
export const anyHostName = () =>
  hostName(
    /^(\*\.)?[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/,
    'a host name such as www.example.org, or *.example.org for all hosts below it',
  );

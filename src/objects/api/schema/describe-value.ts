/** Describes an invalid value for an error message, with a hint at the likely YAML mistake. Long text is truncated. */
export function describeValue(value: unknown): string {
  if (value === undefined) return 'missing';
  if (value === null) return 'empty (null)';
  if (Array.isArray(value)) return `a list of ${value.length}`;
  if (typeof value === 'string') return describeText(withoutCredentials(value));
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  return 'a mapping';
}

function describeText(value: string): string {
  const quoted = `"${value.length > 60 ? `${value.slice(0, 60)}…` : value}"`;
  if (/^-?\d+$/.test(value)) return `the text ${quoted} (remove the quotes)`;
  if (/^0[xX][\da-fA-F]+$|^0[oO][0-7]+$/.test(value)) return `the text ${quoted} (write it in decimal)`;
  if (/^(yes|on|y)$/i.test(value)) return `${quoted} (in YAML 1.2 only true is true)`;
  if (/^(no|off|n)$/i.test(value)) return `${quoted} (in YAML 1.2 only false is false)`;
  return quoted;
}

/**
 * Hides the user, password and query of a URL. A URL is often invalid because it has a password or a token, and the
 * error message goes to logs.
 */
function withoutCredentials(text: string): string {
  return text.replace(/^(\s*\w+:\/\/|(?=[^\s:/]+:)).*@/s, '$1…@').replace(/(:\/\/[^?#]*[?#]).+/s, '$1…');
}

import { assert } from '#base';
import type { HealthCheckSpec } from '#api';
import type { Target } from '../../probe-spec.ts';

export type HttpSettings = NonNullable<HealthCheckSpec['http']>;

/** RFC 9110, section 5.6.2. */
const token = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/;
/** Visible ASCII, and in values also spaces; nothing that could end a line. */
const pathForm = /^\/[\x21-\x7e]*$/;
const valueForm = /^[\x20-\x7e]*$/;

/**
 * Formats one request, which closes the connection and accepts no compression.
 *
 * The API rejects line breaks in all fields. This asserts it again, because a line break would start a second request
 * (CRLF injection).
 */
export function formatHttpRequest(settings: HttpSettings, target: Target): string {
  const { method, path, host, headers } = settings;
  assert(pathForm.test(path), 'the path of a probe has characters that a request line cannot hold');
  const authority = target.ip.includes(':') ? `[${target.ip}]:${target.port}` : `${target.ip}:${target.port}`;
  const configuredNames = new Set(headers.map(({ name }) => name.toLowerCase()));
  const defaultHeaders = [
    { name: 'Host', value: host ?? authority },
    { name: 'User-Agent', value: 'lvs-operator' },
    { name: 'Accept', value: '*/*' },
    { name: 'Accept-Encoding', value: 'identity' },
    { name: 'Connection', value: 'close' },
  ];
  const lines = [
    ...defaultHeaders.filter(({ name }) => !configuredNames.has(name.toLowerCase())),
    ...headers,
  ].map(({ name, value }) => {
    assert(
      token.test(name) && valueForm.test(value),
      `header ${name.slice(0, 40)} of a probe does not fit on a line`,
    );
    return `${name}: ${value}\r\n`;
  });
  return `${method} ${path} HTTP/1.1\r\n${lines.join('')}\r\n`;
}

import { readFileSync } from 'node:fs';
import type { PrometheusSettings } from '#api';
import { codeOf, loadError } from './load-error.ts';

export interface PrometheusOptions extends PrometheusSettings {
  /** What the user calls a setting: a flag, or a field of the configuration. */
  readonly nameOf: (setting: keyof PrometheusSettings) => string;
}

interface PrometheusAccess {
  /** The CA certificates, in PEM. */
  readonly ca: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
  /** What no message may contain. */
  readonly secrets: readonly string[];
}

type FileSetting = Extract<keyof PrometheusSettings, `${string}File`>;

/**
 * Reads the files for one query, so that a rotated Secret needs no restart.
 * @throws LvsError LVS_LOAD_SOURCE. It quotes neither content nor path, where a secret may have been written by mistake.
 */
export function readAccess(options: PrometheusOptions): PrometheusAccess {
  const { username = '', tenantHeader = 'X-Scope-OrgID' } = options;
  const token = readHeaderValue(options, 'tokenFile');
  const tenant = readHeaderValue(options, 'tenantFile');
  // Spaces may be part of a password, unlike what echo or an editor adds.
  const password = read(options, 'passwordFile')?.replaceAll(/^\uFEFF|[\r\n]+$/g, '');
  // Without a tenant, a server may respond with the series of its default tenant.
  if (tenant === '') throw unusable(options, 'tenantFile', 'is empty; write the ID of the tenant into it');
  const login =
    password === undefined ? undefined : Buffer.from(`${username.trim()}:${password}`).toString('base64');
  return {
    ca: read(options, 'caFile'),
    headers: {
      ...(tenant !== undefined && { [tenantHeader]: tenant }),
      ...(token !== undefined && { authorization: `Bearer ${token}` }),
      ...(login !== undefined && { authorization: `Basic ${login}` }),
    },
    secrets: [login, token, password, tenant].flatMap((secret) => secret || []),
  };
}

function readHeaderValue(options: PrometheusOptions, setting: FileSetting): string | undefined {
  const value = read(options, setting)?.trim();
  if (value !== undefined && /[^\t -~\u0080-\u00FF]/.test(value))
    throw unusable(options, setting, 'must have one line of ASCII text');
  return value;
}

function read(options: PrometheusOptions, setting: FileSetting): string | undefined {
  const file = options[setting];
  try {
    return file === undefined ? undefined : readFileSync(file, 'utf8');
  } catch (error) {
    throw unusable(options, setting, `cannot be read (${codeOf(error)}); check its path and permissions`);
  }
}

function unusable({ nameOf }: PrometheusOptions, setting: FileSetting, what: string): Error {
  return loadError('Prometheus', `is not queried, because ${nameOf(setting)} ${what}`);
}

import { readFileSync } from 'node:fs';
import type { PrometheusSettings } from '#api';
import { errorCodeOf, loadError } from './load-error.ts';

export interface PrometheusOptions extends PrometheusSettings {
  /** Returns the name under which the user knows a setting, for messages: a flag, or a field of the configuration. */
  readonly nameOf: (setting: keyof PrometheusSettings) => string;
}

interface PrometheusAccess {
  /** The CA certificates, in PEM. */
  readonly ca: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
  /** What no message may contain. */
  readonly secrets: readonly string[];
}

/**
 * Reads the credentials from their files. That happens for each query, so that a rotated Secret needs no restart.
 * @throws LvsError LVS_LOAD_SOURCE. It quotes neither content nor path, because a user may have written a secret in
 * place of the path.
 */
export function readPrometheusCredentials(options: PrometheusOptions): PrometheusAccess {
  const { nameOf, username = '', tenantHeader = 'X-Scope-OrgID' } = options;
  const token = readHeaderValue(options.tokenFile, nameOf('tokenFile'));
  const tenant = readHeaderValue(options.tenantFile, nameOf('tenantFile'));
  // Only a byte order mark and final line breaks are removed, which editors and `echo` add. Spaces may be part of a
  // password.
  const password = readSettingFile(options.passwordFile, nameOf('passwordFile'))?.replaceAll(
    /^\uFEFF|[\r\n]+$/g,
    '',
  );
  // Without a tenant, a server may respond with the series of its default tenant.
  if (tenant === '') throw settingError(nameOf('tenantFile'), 'is empty; write the ID of the tenant into it');
  const basicCredentials =
    password === undefined ? undefined : Buffer.from(`${username.trim()}:${password}`).toString('base64');
  return {
    ca: readSettingFile(options.caFile, nameOf('caFile')),
    headers: {
      ...(tenant !== undefined && { [tenantHeader]: tenant }),
      ...(token !== undefined && { authorization: `Bearer ${token}` }),
      ...(basicCredentials !== undefined && { authorization: `Basic ${basicCredentials}` }),
    },
    secrets: [basicCredentials, token, password, tenant].flatMap((secret) => secret || []),
  };
}

function readHeaderValue(file: string | undefined, setting: string): string | undefined {
  const value = readSettingFile(file, setting)?.trim();
  if (value !== undefined && /[^\t -~\u0080-\u00FF]/.test(value))
    throw settingError(setting, 'must have one line of ASCII text');
  return value;
}

function readSettingFile(file: string | undefined, setting: string): string | undefined {
  try {
    return file === undefined ? undefined : readFileSync(file, 'utf8');
  } catch (error) {
    throw settingError(setting, `cannot be read (${errorCodeOf(error)}); check its path and permissions`);
  }
}

function settingError(setting: string, problem: string): Error {
  return loadError('Prometheus', `is not queried, because ${setting} ${problem}`);
}

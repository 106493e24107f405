import { readFileSync } from 'node:fs';
import { findPrometheusMistake, type PrometheusSettings } from '#api';
import type { PrometheusOptions } from '#load-sources';
import { UsageError, type CommandInput, type Flag } from '../command.ts';

const settingHelp: Readonly<Record<keyof PrometheusSettings, readonly [placeholder: string, text: string]>> =
  {
    url: [
      'URL',
      'Prometheus URL for the queries of weight policies, such as http://prometheus.monitoring:9090.',
    ],
    tokenFile: [
      'FILE',
      'Bearer token for Prometheus. Requires an https URL. The file is read for each query.',
    ],
    caFile: ['FILE', 'CA certificates for Prometheus, in PEM format. Default: those of Node.js.'],
    username: ['NAME', 'User for basic authentication at Prometheus.'],
    passwordFile: ['FILE', 'Password of that user. Requires an https URL. The file is read for each query.'],
    tenantFile: ['FILE', 'Tenant ID for Mimir, Cortex or Thanos. The file is read for each query.'],
    tenantHeader: ['NAME', 'Header that carries the tenant ID. Default: X-Scope-OrgID.'],
  };

const flagOf = (setting: string): string => `prometheus-${setting.replace(/[A-Z]/, '-$&').toLowerCase()}`;
const formatFlagName = (setting: string): string => `--${flagOf(setting)}`;

export const prometheusFlags: readonly Flag[] = Object.entries(settingHelp).map(
  ([setting, [placeholder, description]]) => ({
    name: flagOf(setting),
    type: 'string',
    placeholder,
    description,
  }),
);

/**
 * The URL of Prometheus is a flag and not a field of VirtualService. Otherwise authors of VirtualServices could send
 * requests, with the controller's token, to any address that the controller can reach.
 *
 * @throws UsageError
 */
export function readPrometheus({ strings }: CommandInput): PrometheusOptions | undefined {
  const given = Object.keys(settingHelp).filter((setting) => strings[flagOf(setting)] !== undefined);
  if (given[0] === undefined) return undefined;
  const text = strings['prometheus-url'];
  if (text === undefined) throw new UsageError(`${formatFlagName(given[0])} needs --prometheus-url`);
  // No message quotes the URL, because a wrong one may hold a credential.
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol) || url.search !== '' || url.hash !== '')
    throw new UsageError(
      '--prometheus-url must be a URL such as http://prometheus:9090, without query or fragment',
    );
  if (url.username !== '' || url.password !== '')
    throw new UsageError(
      '--prometheus-url must have no user and no password; use --prometheus-username and --prometheus-password-file',
    );
  const settings: PrometheusSettings = {
    ...Object.fromEntries(given.map((setting) => [setting, strings[flagOf(setting)]])),
    url: text,
  };
  const mistake = findPrometheusMistake(settings, formatFlagName);
  if (mistake !== undefined) throw new UsageError(`${formatFlagName(mistake[0])} ${mistake[1]}`);
  if (settings.caFile !== undefined) requireCaFile(settings.caFile);
  return { ...settings, nameOf: formatFlagName };
}

function requireCaFile(file: string): void {
  try {
    readFileSync(file);
  } catch (cause) {
    throw new UsageError(`--prometheus-ca-file ${file} cannot be read`, { cause });
  }
}

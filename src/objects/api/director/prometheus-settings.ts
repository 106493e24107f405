/** How to reach Prometheus. A standalone director has these settings as fields, and the controller as flags. */
import type * as z from 'zod';
import { fields, text } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';

const optionalPath = text('an absolute path', /^\/./, 4096).optional();

export const prometheusSettingsSchema = fields({
  url: text(
    'a URL such as http://192.0.2.9:9090, without user, query or fragment',
    /^https?:\/\/[^\s@?#]+$/,
    2048,
  ).describe('Base URL of Prometheus. It may have a path.'),
  tokenFile: optionalPath.describe('File with a bearer token, read for each query. Requires https.'),
  caFile: optionalPath.describe(
    'CA certificates of Prometheus, in PEM, read for each query. Requires https. Default: those of Node.js.',
  ),
  username: text('a user name', /\S/, 256).optional().describe('User for basic authentication.'),
  passwordFile: optionalPath.describe(
    'File with the password of that user, read for each query. Requires https.',
  ),
  tenantFile: optionalPath.describe('File with the ID of a tenant, read for each query.'),
  tenantHeader: text('the name of a header', /\S/, 256)
    .optional()
    .describe('Header that carries that ID. Default: X-Scope-OrgID.'),
});

export type PrometheusSettings = Immutable<z.output<typeof prometheusSettingsSchema>>;
type Setting = keyof PrometheusSettings;

/** Pairs of a setting and the setting that it requires. */
const settingDependencies = [
  ['username', 'passwordFile'],
  ['passwordFile', 'username'],
  ['tenantHeader', 'tenantFile'],
] as const;

/**
 * Returns the first setting that does not fit the others, with a message that quotes no value.
 * @param nameOf returns the name of a setting for the message, as a field or as a flag
 */
export function findPrometheusMistake(
  settings: PrometheusSettings,
  nameOf: (setting: Setting) => string,
): readonly [Setting, message: string] | undefined {
  const { url, username, tenantHeader } = settings;
  const has = (setting: Setting): boolean => settings[setting] !== undefined;
  if (!URL.canParse(url)) return ['url', 'is not a URL; write an IPv6 address in brackets'];
  const settingNeedingTls = (['tokenFile', 'passwordFile', 'caFile'] as const).find(has);
  if (settingNeedingTls !== undefined && new URL(url).protocol !== 'https:')
    return ['url', `must use https with ${nameOf(settingNeedingTls)}`];
  if (has('tokenFile') && has('passwordFile'))
    return ['passwordFile', `cannot be combined with ${nameOf('tokenFile')}; remove one of them`];
  for (const [setting, requiredSetting] of settingDependencies)
    if (has(setting) && !has(requiredSetting)) return [setting, `needs ${nameOf(requiredSetting)}`];
  if (username?.includes(':') === true)
    return ['username', `must have no colon; put the password into ${nameOf('passwordFile')}`];
  if (tenantHeader !== undefined && !/^[\w-]+$/.test(tenantHeader))
    return ['tenantHeader', 'must be only the name of a header, such as THANOS-TENANT'];
  return undefined;
}

import { LvsError, ipFamily, isInCidr, parseCidr, tryParseIpAddress, type IpAddress } from '#base';

export interface ListenAddress {
  /** Undefined means all addresses, IPv4 and IPv6. */
  readonly host: IpAddress | undefined;
  readonly port: number;
}

/**
 * Reads `127.0.0.1:9441`, `[::1]:9441`, `:9441` (all addresses) or `off`.
 * @returns undefined for `off`
 * @throws LvsError LVS_CONFIG_INVALID
 */
export function parseListenAddress(text: string): ListenAddress | undefined {
  if (text === 'off') return undefined;
  const [, v6, v4 = '', digits = ''] = /^(?:\[([^\]]*)\]|([^:]*)):(\d{1,5})$/.exec(text) ?? [];
  const port = Number(digits);
  const name = v6 ?? v4;
  const host = name === '' ? undefined : tryParseIpAddress(name);
  const isValidHost = v6 === undefined ? name === '' || isOfFamily(host, 'IPv4') : isOfFamily(host, 'IPv6');
  if (!isValidHost || port < 1 || port > 65535) {
    throw new LvsError('LVS_CONFIG_INVALID', `"${text}" is not an address to listen on.`, {
      subject: text,
      hint: 'Write ADDRESS:PORT, such as 127.0.0.1:9441 or [::1]:9441, :PORT for all addresses, or off.',
    });
  }
  return { host, port };
}

export function isLoopback({ host }: Pick<ListenAddress, 'host'>): boolean {
  return host !== undefined && isLoopbackAddress(host);
}

export function isLoopbackAddress(address: IpAddress): boolean {
  return address === '::1' || (ipFamily(address) === 'IPv4' && isInCidr(address, loopback));
}

const loopback = parseCidr('127.0.0.0/8');

function isOfFamily(host: IpAddress | undefined, family: 'IPv4' | 'IPv6'): boolean {
  return host !== undefined && ipFamily(host) === family;
}

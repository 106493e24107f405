import { ipBits, ipFamily, isInCidr, tryParseIpAddress, type IpAddress } from '#base';

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Chooses the proxy for an API server as kubectl does (golang.org/x/net/http/httpproxy).
 * @param configured the `proxy-url` of the kubeconfig, which wins over the environment
 * @throws Error if the URL is unusable. The message omits it, because it may hold a password.
 */
export function findProxy(
  server: string,
  configured: string | undefined,
  env: Environment,
): string | undefined {
  if (configured !== undefined && configured !== '') return parseProxy(configured, 'proxy-url');
  const read = (name: string): string => [env[name], env[name.toLowerCase()]].find(Boolean) ?? '';
  const name = server.startsWith('http:') ? 'HTTP_PROXY' : 'HTTPS_PROXY';
  if (read(name) === '' || isExempt(new URL(server), read('NO_PROXY'))) return undefined;
  return parseProxy(read(name), name);
}

function parseProxy(text: string, source: string): string {
  // Names are always resolved by the proxy, which is what socks5h asks for.
  const url = URL.parse(text.includes('://') ? text.replace(/^socks5h:/, 'socks5:') : `http://${text}`);
  if (url === null || !['http:', 'https:', 'socks5:'].includes(url.protocol))
    throw new Error(`${source} must be a URL that begins with http://, https:// or socks5://`);
  return url.href;
}

function isExempt(server: URL, noProxy: string): boolean {
  const host = server.hostname.replace(/^\[(.*)\]$/, '$1');
  const port = server.port === '' ? (server.protocol === 'http:' ? '80' : '443') : server.port;
  const ip = tryParseIpAddress(host);
  const matches = (entry: string): boolean => {
    if (entry === '*') return true;
    if (entry.includes('/')) return ip !== undefined && isInNetwork(ip, entry);
    const [, bracketed, plain, entryPort = port] = /^(?:\[(.*)\]|([^:]*))(?::(\d+))?$/.exec(entry) ?? [];
    const name = (bracketed ?? plain ?? entry).replace(/^\*\./, '.');
    if (name === '' || entryPort !== port) return false;
    if (ip !== undefined) return tryParseIpAddress(name) === ip;
    return name.startsWith('.') ? host.endsWith(name) : `.${host}`.endsWith(`.${name}`);
  };
  const entries = noProxy.split(',').map((entry) => entry.trim().toLowerCase());
  return host === 'localhost' || ['127.0.0.0/8', '::1', ...entries].some(matches);
}

function isInNetwork(ip: IpAddress, text: string): boolean {
  const [address = '', length = ''] = text.split('/');
  const network = tryParseIpAddress(address);
  const prefixLength = /^\d+$/.test(length) ? Number(length) : Infinity;
  return (
    network !== undefined &&
    prefixLength <= ipBits(ipFamily(network)) &&
    isInCidr(ip, { address: network, prefixLength })
  );
}

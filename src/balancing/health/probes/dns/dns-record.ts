import type { HealthCheckSpec } from '#api';
import { tryParseIpAddress } from '#base';

export type DnsSettings = NonNullable<HealthCheckSpec['dns']>;
type DnsType = DnsSettings['type'];

/** The syntax of each record type. Addresses are also parsed. */
const forms: Readonly<Record<DnsType, { readonly pattern: RegExp; readonly example: string }>> = {
  A: { pattern: /^[\d.]+$/, example: '192.0.2.1' },
  AAAA: { pattern: /:/, example: '2001:db8::1' },
  NS: { pattern: /^\S+$/, example: 'ns.example.org.' },
  CNAME: { pattern: /^\S+$/, example: 'www.example.org.' },
  SOA: {
    pattern: /^\S+ \S+( \d+){5}$/,
    example: 'ns.example.org. admin.example.org. 1 7200 900 1209600 300',
  },
  PTR: { pattern: /^\S+$/, example: 'www.example.org.' },
  MX: { pattern: /^\d+ \S+$/, example: '10 mail.example.org.' },
  TXT: { pattern: /^/, example: 'v=spf1 -all' },
  SRV: { pattern: /^\d+ \d+ \d+ \S+$/, example: '0 5 5060 sip.example.org.' },
};

/** Explains why no response can contain such a record, or returns undefined if the record is valid. */
export function recordProblem(type: DnsType, text: string): string | undefined {
  const { pattern, example } = forms[type];
  const isAddress = type === 'A' || type === 'AAAA';
  const isValid =
    pattern.test(formatRecord(type, text)) && (!isAddress || tryParseIpAddress(text) !== undefined);
  return isValid ? undefined : `is not a record of type ${type}; write it like ${example}`;
}

/** Returns a record in canonical zone file syntax. */
export function formatRecord(type: DnsType, text: string): string {
  if (type === 'TXT') return text.replace(/^"(.*)"$/s, '$1');
  if (type === 'A' || type === 'AAAA') return tryParseIpAddress(text) ?? text;
  const fields = text.trim().split(/\s+/);
  return fields.map((field) => (/^\d+$/.test(field) ? field : formatName(field))).join(' ');
}

/** Returns a domain name in lower case, with a trailing dot. */
export function formatName(name: string): string {
  return `${name.toLowerCase().replace(/\.$/, '')}.`;
}

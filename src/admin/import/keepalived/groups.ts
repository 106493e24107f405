import {
  ipBits,
  ipFamily,
  ipFromBigInt,
  ipToBigInt,
  maskAddress,
  type IpAddress,
  type IpFamily,
} from '#base';
import { quote, sourceError } from '../notes.ts';
import { integer, type Statement } from './statement.ts';

/** The addresses and port, or the firewall mark, of a virtual_server or of one line of a virtual_server_group. */
export type Selector =
  | { readonly addresses: readonly IpAddress[]; readonly port: number }
  | { readonly mark: number; readonly family: IpFamily | undefined };

const maxRangeAddresses = 4096;

export const ipFamilies: ReadonlyMap<string | undefined, IpFamily> = new Map([
  ['inet', 'IPv4'],
  ['inet6', 'IPv6'],
]);

/** Reads `ADDRESS [PORT]` or `fwmark MARK [FAMILY]`. @throws LvsError LVS_IMPORT_INVALID */
export function readSelector(line: Statement, [first = '', second, third]: readonly string[]): Selector {
  if (first !== 'fwmark') {
    const addresses = line.keyword === 'virtual_server' ? [line.address(first)] : readRange(line, first);
    return { addresses, port: line.port(second) };
  }
  const mark = integer(0)([second ?? ''], line);
  if (mark === undefined) throw sourceError(line.at, 'fwmark must be followed by a decimal number');
  return { mark, family: ipFamilies.get(third) };
}

/** Reads an address, a network, or a range that ends with an address, a last byte, or a last group of IPv6. */
function readRange(line: Statement, word: string): readonly IpAddress[] {
  const start = line.address(word);
  const family = ipFamily(start);
  const first = ipToBigInt(start);
  const [, separator, end = ''] = /([-/])(.*)/.exec(word) ?? [];
  let last = separator === undefined ? first : -1n;
  if (separator === '/') {
    const length = integer(1, ipBits(family))([end], line);
    if (length !== undefined && maskAddress(start, length) === start)
      last = first + (1n << BigInt(ipBits(family) - length)) - 1n;
  } else if (/[.:]/.test(end)) last = ipToBigInt(line.address(end));
  else if (family === 'IPv4' && integer(0, 255)([end], line) !== undefined)
    last = (first & ~0xffn) | BigInt(end);
  else if (family === 'IPv6' && /^[\da-f]{1,4}$/i.test(end)) last = (first & ~0xffffn) | BigInt(`0x${end}`);
  if (last < first || last - first >= maxRangeAddresses)
    throw sourceError(
      line.at,
      `${quote(word)} is not a range or network of 1 to ${maxRangeAddresses} addresses`,
    );
  return Array.from({ length: Number(last - first) + 1 }, (_, index) =>
    ipFromBigInt(first + BigInt(index), family),
  );
}

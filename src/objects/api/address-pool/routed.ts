import { fields, flag, integer, list, objectName, text } from '../schema/fields.ts';

/** Returns a pattern for the decimal numbers from 0 to `max`, so that the API server checks the limit too. */
function numberUpTo(max: number): string {
  const digits = String(max);
  const sameLengthPatterns = Array.from(digits).flatMap((digit, index) => {
    const [minDigit, maxDigit] = [index === 0 ? 1 : 0, Number(digit) - 1];
    const remainingDigits = digits.length - index - 1;
    return maxDigit < minDigit
      ? []
      : `${digits.slice(0, index)}[${minDigit}-${maxDigit}][0-9]{${remainingDigits}}`;
  });
  return `(0|[1-9][0-9]{0,${digits.length - 2}}|${sameLengthPatterns.join('|')}|${digits})`;
}

const [uint16Pattern, uint32Pattern] = [numberUpTo(2 ** 16 - 1), numberUpTo(2 ** 32 - 1)];
const community = text(
  'a community such as "64512:100" (two numbers up to 65535), or a large one such as "64512:1:100"',
  new RegExp(`^(${uint16Pattern}:${uint16Pattern}|${uint32Pattern}(:${uint32Pattern}){2})$`),
  32,
);

/** `announce.routed` of an AddressPool. */
export const routedSchema = fields({
  peers: list(objectName('the name of a BGPPeer'), 0, 64)
    .optional()
    .describe(
      'BGPPeers to which the VIPs are announced. An empty list leaves that to your own speaker or to static ' +
        'routes. Default: all BGPPeers.',
    ),
  communities: list(community, 0, 32).optional().describe('BGP communities of the routes. Default: none.'),
  localPreference: integer(0, 2 ** 32 - 1)
    .optional()
    .describe('Local preference of the routes. Only iBGP sessions carry it. Default: 100.'),
  withdrawWithoutServers: flag()
    .optional()
    .describe(
      'If true, every director withdraws a VIP for which it has no working real server, so that another site ' +
        'with the same address gets the clients. A sorry server counts as working. Default: false, so at least ' +
        'one director keeps the VIP.',
    ),
});

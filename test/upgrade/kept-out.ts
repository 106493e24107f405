/**
 * No exception may serve a client whom a login, a source range, an allow-list or a ban kept out. Its ground and reason
 * do not count. If a release may have turned a client away, the file of the set-up must have none of these, so that
 * none can be the cause. The product is not asked what a rule means.
 */
import { globSync, readFileSync } from 'node:fs';
import type { Outcome } from './outcomes/compare-outcomes.ts';

/** These results are not about who is served. */
const measures = new Set(['masters', 'hasSync', 'idleSeconds']);

/** In quotes, `login` is only the name of a backend. */
const loginOrRange = /(?<!')login|auth|sourceRanges|source-range|\bdeny\b/i;

/** A rule with only these matches treats all clients alike. A variable part may be anything. */
const plainMatches = /-m (?:conntrack|state) |--(?:ct)?state \S+ |-p (?:tcp|udp) |--syn |-i lo /g;
const namesNoClient = { ACCEPT: /--dport \d+ /g, denial: /-i \w+ /g };

/** An ACCEPT or RETURN for some clients is an allow-list, which bans all others. */
function isBan(line: string): boolean {
  const [, matches, target] = /-[AI] \S+ ([^'`]*)-[jg] (\w+)/.exec(line) ?? [];
  if (matches !== undefined && !line.includes('-t nat')) {
    const harmless = /ACCEPT|RETURN/.test(target) ? namesNoClient.ACCEPT : namesNoClient.denial;
    return matches.replaceAll(plainMatches, '').replaceAll(harmless, '') !== '';
  }
  return /\b(?:[sd]addr|[sd]port)\b[^;]*\b(?:drop|reject)\b|-j (?:DROP|REJECT)|'(?:DROP|REJECT)'/.test(line);
}

/** @returns what may have kept the client of this result out */
export function findProtection(name: string, was: Outcome[string], source: string): string | undefined {
  if (was === 401 || was === 403) return `status ${was}`;
  const isServed = was === 200 || (was === true && !/refus|reject|den[iy]|block|drop|closed/i.test(name));
  if (isServed || measures.has(name)) return undefined;
  const lines = source.split('\n');
  // The result of a URL depends only on the Ingresses that name its host.
  const host = /^([^/]+)\//.exec(name)?.[1];
  const ofHost = lines.filter((line) => /^ *ingress\(/.test(line) && line.includes(`'${host}'`));
  return (
    (ofHost.length > 0 ? ofHost : lines).find((line) => loginOrRange.test(line)) ?? lines.find(isBan)
  )?.trim();
}

const sources = globSync('test/upgrade/outcomes/*.test.ts').map((file) => readFileSync(file, 'utf8'));

/** @throws Error that names the protection */
export function refuseOpening({ setUp, was }: { readonly setUp: string; readonly was: Outcome }): void {
  const source = sources
    .filter((text) => text.includes(`'${setUp}'`) || text.includes(`"${setUp}"`))
    .join('\n');
  if (source === '') throw new Error(`No file in test/upgrade/outcomes has the set-up "${setUp}".`);
  for (const [name, value] of Object.entries(was)) {
    const protection = findProtection(name, value, source);
    if (protection !== undefined)
      throw new Error(
        `The exception for "${name}" of "${setUp}" may serve a client who was kept out by: ${protection}`,
      );
  }
}

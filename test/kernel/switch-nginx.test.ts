/** Ingresses behind the L7 switch and behind a real nginx. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { compareWithNginx, insider, loginUrl } from '../ingress-nginx/comparison.ts';
import { testSeeds } from '../ingress-nginx/laws.ts';
import { ingress, pathTo, ruleFor } from '../unit/l7/switch/ingress-objects.ts';

const regex = { 'use-regex': 'true' };
const login = { 'auth-url': loginUrl('ann') };

/** An open path without `tls`, and beside it a protected one with `tls`. */
function pair([open, guarded, nginx]: readonly [string, string, object], number: number) {
  const host = `h${number}.example.org`;
  const rulesOf = (path: string, server: number) => [
    ruleFor(host, pathTo(path, `server-${server}`, 'ImplementationSpecific')),
  ];
  return [
    ingress(`h${number}-0`, { rules: rulesOf(open, 1) }, { nginx: open === '/' ? {} : regex }),
    ingress(`h${number}-1`, { rules: rulesOf(guarded, 2), tls: [{ hosts: [host] }] }, { nginx }),
  ];
}

it('gives no spelling of a protected path to an open one', async () => {
  const pairs = [
    ['/(.+)', '/api(/|$)(.*)', { ...regex, ...login }],
    ['/(.+)', '/api(/|$)(.*)', { ...regex, 'whitelist-source-range': insider }],
    ['/', '/admin/(?!public)', { ...regex, ...login }],
    ['/', '/(admin|metrics)', { ...regex, ...login }],
    ['/', '/staff(/|$)(.*)', { ...login, 'rewrite-target': '/$2' }],
    ['/', '/login', login],
    ['/', '/@me', login],
    ['/a/(.*)', '/', login],
    ['/', '/admin', { 'auth-tls-secret': 'default/ca' }],
  ] as const;
  const { leaks, silent } = await compareWithNginx(pairs.flatMap(pair));
  assert.deepEqual([leaks, silent], [[], []]);
});

it('sees a lost login and a lost rewrite', async () => {
  const { leaks, silent } = await compareWithNginx(
    pair(['/', '/admin(/|$)(.*)', { ...login, 'rewrite-target': '/$2' }], 0),
    pair(['/', '/admin(/|$)(.*)', regex], 0),
  );
  assert.ok(leaks.length > 0 && silent.length > 0);
});

testSeeds([1, 2]);

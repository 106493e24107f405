import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseIpRange } from '#base';
import { warnOfIgnoredHints } from '../../../../src/controller/services/address-warnings.ts';

const outlines = new Map(
  Object.entries({ old: '192.0.2.64/28', other: '192.0.2.80/28' }).map(([name, range]) => [
    name,
    { spec: { addresses: [parseIpRange(range)] } },
  ]),
);
const warn = (hints: object, granted: string) =>
  warnOfIgnoredHints('Service', { hints, ipFamilies: ['IPv4'] }, [granted], { part: () => outlines })
    .map(({ message }) => message)
    .join();

test('an address of a family that the Service lacks needs ipFamilyPolicy', () => {
  const addresses = { key: 'kube-vip.io/loadbalancerIPs', value: '192.0.2.65,2001:db8::1' };
  assert.match(warn({ addresses }, '192.0.2.65'), /asks for 2001:db8::1, .*ipFamilyPolicy/);
  assert.match(warn({ addresses }, '192.0.2.66'), /only choose a first address/);
});

test('a VIP that has left its pool is not said to be of another one', () => {
  const pool = { key: 'metallb.io/address-pool', value: 'old' };
  assert.equal(warn({ pool }, '192.0.2.9'), '');
  assert.match(warn({ pool }, '192.0.2.81'), /asks for old/);
});

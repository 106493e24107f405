import assert from 'node:assert/strict';
import { it } from 'node:test';
import {
  computeManifestDigest,
  findDifferingObjects,
} from '../../../../src/director/source/manifest-digest.ts';
import { addressPool } from '../../balancing/plan/world.ts';

const pool = (name, range = '192.0.2.0/24') => addressPool(name, { addresses: [range] });
const digestOf = (addressPools, version = '1') =>
  computeManifestDigest({ addressPools, virtualServices: [], realServers: [] }, version);
const own = digestOf([pool('a'), pool('b')]);

for (const [what, other, expected] of [
  ['the same objects in another order', digestOf([pool('b'), pool('a')]).bytes, undefined],
  ['a changed object', digestOf([pool('a'), pool('b', '192.0.2.0/25')]).bytes, ['AddressPool b']],
  ['a missing object', digestOf([pool('b')]).bytes, ['AddressPool a']],
  ['a further object', digestOf([pool('a'), pool('b'), pool('c')]).bytes, []],
  ['another version', digestOf([], '2').bytes, undefined],
  ['a datagram of another kind', Buffer.from('LM'), undefined],
])
  it(`the digest of the manifests, compared with ${what}`, () => {
    assert.deepEqual(findDifferingObjects(own, other), expected);
  });

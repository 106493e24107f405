import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { IpAddress } from '#base';
import { requestedAddresses } from '#api';
import { matchRequests } from '../../../../../src/balancing/plan/addresses/match-requests.ts';
import { compilePools } from '#plan';
import { addressPool, virtualService } from '../world.ts';

const pools = compilePools(
  [addressPool('a', { addresses: ['192.0.2.1'] }), addressPool('b', { addresses: ['192.0.2.2'] })],
  undefined,
);
const two = [{ pool: 'a' }, { pool: 'b' }];
const ofA = { ip: '192.0.2.1', pool: 'a' };
const ofB = { ip: '192.0.2.2', pool: 'b' };
const ofGone = { ip: '203.0.113.1', pool: 'gone' };

/** What the spec asks for, what is on record, and the address of each request. */
const rows: readonly (readonly [
  string,
  readonly object[],
  readonly object[],
  readonly (string | undefined)[],
])[] = [
  ['in order', two, [ofA, ofB], [ofA.ip, ofB.ip]],
  ['after a change of order', two, [ofB, ofA], [ofA.ip, ofB.ip]],
  ['after one was removed', [{ pool: 'b' }], [ofA, ofB], [ofB.ip]],
  ['after one was added before it', [{ family: 'IPv6' }, { pool: 'a' }], [ofA], [undefined, ofA.ip]],
  ['not to another pool', [{ pool: 'b' }], [ofA], [undefined]],
  ['not to another family', [{ pool: 'a', family: 'IPv6' }], [ofA], [undefined]],
  ['named addresses first', [{}, { ip: ofA.ip }], [ofA, ofB], [ofB.ip, ofA.ip]],
  ['a named pool before any pool', [{}, { pool: 'a' }], [ofA, ofB], [ofB.ip, ofA.ip]],
  ['to a pool that is gone', [{ pool: 'gone' }], [ofGone], [ofGone.ip]],
  ['to any pool, whichever it was taken from', [{}], [ofGone], [ofGone.ip]],
  ['by the present name of its pool', [{ pool: 'a' }], [{ ...ofA, pool: 'before' }], [ofA.ip]],
  ['not to a pool that does not hold the named address', [{ ip: ofA.ip, pool: 'b' }], [ofA], [undefined]],
  ['what was given up last', [{}], [{ ...ofA, isReleased: true }, ofB], [ofB.ip]],
  ['what was given up, where there is nothing else', [{}], [{ ...ofA, isReleased: true }], [ofA.ip]],
];

for (const [what, addresses, recorded, expected] of rows) {
  it(`addresses on record go to the requests of today: ${what}`, () => {
    const requests = requestedAddresses(virtualService('web', { addresses }).spec);
    const list = recorded.map((address) => ({
      isReleased: false,
      ...(address as { ip: IpAddress; pool: string }),
    }));
    const matches = matchRequests(requests, list, pools);
    assert.deepEqual(
      requests.map((_, index) => matches.get(index)),
      expected,
    );
  });
}

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { prepareByteSearch } from '../../../../../src/balancing/health/probes/byte-search.ts';

describe('a search for bytes', () => {
  it('finds what Buffer.includes finds, in whatever pieces the text comes', async () => {
    const letters = (maxLength: number) => fc.string({ unit: fc.constantFrom('a', 'b'), maxLength });
    await fc.assert(
      fc.property(letters(6), fc.array(letters(8), { maxLength: 6 }), (wanted, pieces) => {
        const search = prepareByteSearch(Buffer.from(wanted))();
        const isFound = pieces.some((piece) => search.push(Buffer.from(piece))) || search.end();
        assert.equal(isFound, pieces.join('').includes(wanted));
      }),
      { numRuns: 2000 },
    );
  });

  it('an answer that nearly matches held up all probes for 36 ms: each of its bytes is compared at most twice', () => {
    let looks = 0;
    const wanted = new Proxy(Buffer.from(`${'a'.repeat(511)}b${'a'.repeat(512)}`), {
      get: (bytes, field) => {
        if (field !== 'length') looks++;
        return Reflect.get(bytes, field);
      },
    });
    const search = prepareByteSearch(wanted)();
    looks = 0;
    assert.equal(search.push(Buffer.alloc(65_536, 'a')), false);
    assert.ok(looks <= 2 * 65_536, `${looks}`);
  });
});

import assert from 'node:assert/strict';
import path from 'node:path';
import { before, describe, it } from 'node:test';
import { buildProduct } from '../../tools/build.ts';
import { directorConditions } from '../../src/objects/api/director/director-conditions.ts';
import { releasedChanges, surfaceExceptions } from './exceptions.ts';
import { releases } from './releases.ts';
import { covers, findBreaks } from './surface/compare.ts';
import { listPublicWords } from './surface/read-program.ts';
import { readSurface } from './surface/read-surface.ts';
import { readRecordedSurface, type Surface } from './surface/surface.ts';

const folder = path.resolve(import.meta.dirname, '../..');

describe('the public surface', () => {
  let today: Surface;
  before(async () => {
    today = await readSurface({ folder, program: (await buildProduct()).file });
  });

  it('would be recorded with every condition of a director', async () => {
    const words = listPublicWords({ folder, program: (await buildProduct()).file });
    assert.deepEqual(
      Object.keys(directorConditions).filter((type) => !words.has(type)),
      [],
    );
  });

  it('has no change of 0.1.0 among the released ones that 0.2.0 had not made', () => {
    for (const [release, ids] of Object.entries(releasedChanges)) {
      const breaks = findBreaks(readRecordedSurface(release), readRecordedSurface('ca8c528'));
      assert.deepEqual(
        ids.filter((id) => !breaks.some((one) => covers(id, one))),
        [],
      );
    }
  });

  for (const release of releases) {
    const recorded = readRecordedSurface(release);
    const exceptions = [
      ...(releasedChanges[release] ?? []),
      ...surfaceExceptions.flatMap((one) => (one.releases.includes(release) ? one.ids : [])),
    ];

    it(`keeps everything of ${release}`, () => {
      const lines = findBreaks(recorded, today)
        .filter((one) => !exceptions.some((exception) => covers(exception, one)))
        .map(({ id, detail }) => `  ${id}  (${detail})`);
      assert.ok(
        lines.length === 0,
        `Users of ${release} may rely on these:\n${lines.join('\n')}\n` +
          'Keep the old form beside the new one. Only a corrected result or a security fix may go into exceptions.ts.',
      );
    });

    it(`has no exception for ${release} that is not needed`, () => {
      const breaks = findBreaks(recorded, today);
      const unused = exceptions.filter((exception) => !breaks.some((one) => covers(exception, one)));
      assert.deepEqual(unused, []);
    });

    it(`of ${release} is recorded with every kind of entry`, () => {
      const kinds = (surface: Surface) => new Set(Object.keys(surface).map((name) => name.split(' ')[0]));
      assert.deepEqual(kinds(recorded), kinds(today));
    });
  }
});

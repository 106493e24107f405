/** The Dockerfile and the layout that tests run say the same. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { imageEnvironment, imagePaths, nonRootUid } from '../../tools/image-layout.ts';

const repository = path.resolve(import.meta.dirname, '../..');

describe('the Dockerfile', () => {
  const stages = readFileSync(path.join(repository, 'Dockerfile'), 'utf8').split(/^FROM /m);
  const [, build = '', final = ''] = stages;

  it('has two stages, and the last one is only what the tests assemble', () => {
    assert.equal(stages.length, 3);
    assert.match(build, /^RUN node_modules\/node\/bin\/node tools\/assemble-image\.ts \/image$/m);
    const instructions = [...final.matchAll(/^([A-Z]+) (.+)$/gm)].map(([, word = '', rest = '']) => [
      word,
      rest,
    ]);
    assert.deepEqual(
      instructions.filter(([word]) => word !== 'ENV'),
      [
        ['COPY', '--from=build /image /'],
        ['USER', `${nonRootUid}:${nonRootUid}`],
        ['ENTRYPOINT', JSON.stringify([imagePaths.node, imagePaths.product]).replace(',', ', ')],
        ['CMD', '["--help"]'],
      ],
    );
    assert.equal(final.split('\n')[0], 'scratch');
  });

  it('sets the environment that the tests set', () => {
    const set = [...final.matchAll(/^ENV (\w+)=(\S+)$/gm)].map(([, name, value]) => [name, value]);
    assert.deepEqual(Object.fromEntries(set), imageEnvironment);
  });
});

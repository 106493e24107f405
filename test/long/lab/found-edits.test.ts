import assert from 'node:assert/strict';
import { it } from 'node:test';
import { foundEdits } from '../../histories/edits/found.ts';
import { runEdits } from '../../histories/edits/run-edits.ts';
import { locateRelease } from '../../upgrade/releases.ts';

for (const [name, history] of Object.entries(foundEdits)) {
  it(`clients are served when ${name}`, () => runEdits(history));
  // 0.5.0 holds a new election there, and the same director may win it in time.
  if (name.startsWith('the only service')) continue;
  it(`the control: 0.5.0 loses clients when ${name}`, () =>
    assert.rejects(
      runEdits(history, locateRelease('553a870').program),
      /clients (were not served|still fail)/,
    ));
}

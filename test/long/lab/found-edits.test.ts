import assert from 'node:assert/strict';
import { it } from 'node:test';
import { foundEdits } from '../../histories/edits/found.ts';
import { runEdits } from '../../histories/edits/run-edits.ts';
import { locateRelease } from '../../upgrade/releases.ts';

for (const [name, history] of Object.entries(foundEdits)) {
  it(`clients are served when ${name}`, () => runEdits(history));
  // Under 0.5.0, these depend on who wins an election, on the order of two packets, or on the time of a probe.
  if (/^(the only service|NAT becomes|servers return|pods end after)/.test(name)) continue;
  it(`the control: 0.5.0 loses clients when ${name}`, () =>
    assert.rejects(
      runEdits(history, locateRelease('553a870').program),
      /clients (were not served|still fail)|connections were cut/,
    ));
}

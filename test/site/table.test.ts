import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatRow, generateRows, isExcluded, parseRow, table, type Row } from './table.ts';

function listMissingPairs(rows: readonly Row[]): string[] {
  const cells = Object.entries(table).flatMap(([name, values]) => values.map((value) => [name, value]));
  return cells.flatMap(([name, value], index) =>
    cells
      .slice(index)
      .filter(
        ([other, its]) => other !== name && !rows.some((row) => row[name] === value && row[other] === its),
      )
      .map(([other, its]) => `${name}=${value} ${other}=${its}`),
  );
}

test('every two values meet in a row, except those that the manual rules out', () => {
  for (const run of [0, 1, 2]) {
    const rows = generateRows(run);
    assert.deepEqual(listMissingPairs(rows), ['announcement=BGP NAT=true', 'Local=true kubeProxy=false']);
    assert.deepEqual(rows.filter(isExcluded), []);
    assert.ok(rows.length <= 5 * table.event.length, `${rows.length} rows`);
    assert.ok(listMissingPairs(rows.slice(0, -1)).length > 2, 'the control');
  }
});

test('the seed decides the rows', () => {
  assert.deepEqual(generateRows(), generateRows());
  assert.notDeepEqual(generateRows(), generateRows(1));
});

test('the name of a row is enough to repeat it', () => {
  for (const row of generateRows()) assert.deepEqual(parseRow(formatRow(row)), row);
  assert.throws(() => parseRow('DR firewall=pf'), /has no firewall=pf/);
});

import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { lookUpReason, reasonTable } from '#base';
import { failureReasons } from '#health/pure';

describe('the table of reasons', () => {
  const groups = Object.values(reasonTable).flat();
  const reasons = groups.flatMap(({ rows }) => rows.flatMap(([names]) => names));

  it('has one row for each reason', () => {
    assert.deepEqual(reasons, [...new Set(reasons)]);
  });

  it('has a remedy for every failed probe', () => {
    assert.deepEqual(
      Object.keys(failureReasons).filter((one) => lookUpReason(one).remedy === undefined),
      [],
    );
  });

  it('names only reasons and conditions that the code gives', () => {
    const files = globSync('src/**/*.ts').filter((file) => !file.includes('/base/reasons/'));
    const words = new Set(files.flatMap((file) => readFileSync(file, 'utf8').match(/\b[A-Z]\w+/g) ?? []));
    const conditions = groups.flatMap(({ condition }) => condition ?? []);
    assert.deepEqual(
      [...reasons, ...conditions].filter((word) => !words.has(word)),
      [],
    );
  });

  it('takes a reason of a later release for a warning', () => {
    for (const reason of ['Novel', 'constructor'])
      assert.deepEqual(lookUpReason(reason), { severity: 'warning', remedy: undefined });
  });
});

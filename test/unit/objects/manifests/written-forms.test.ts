import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { readManifestPaths } from '#manifests';
import { temporaryFolder } from './temporary-folder.ts';
import { writtenForms } from './written-forms.ts';

describe('files as people and programs write them', () => {
  for (const { what, content, objects, says } of writtenForms) {
    it(what, () => {
      using folder = temporaryFolder({ 'a.yaml': content });
      const reading = readManifestPaths([folder.path]);
      const lines = [...reading.problems, ...reading.notices].map(
        ({ severity, message }) => `${severity}: ${message}`,
      );
      assert.equal(lines.length, says === undefined ? 0 : 1, lines.join('\n'));
      if (says !== undefined) assert.match(lines[0] ?? '', says);
      assert.equal(reading.objects.size, objects);
      assert.equal(reading.isComplete, objects > 0);
    });
  }
});

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { apiVersion } from '#api';
import { ConfigurationMonitor } from '../../../../src/director/source/configuration-monitor.ts';
import { readDirectorConfiguration } from '#manifests';
import { FakeTime } from '../../lib/kube/fake-time.ts';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';
import { collectProblems } from '../../../upgrade/state-fixtures.ts';

it('an edit of the configuration gets a warning for as long as it differs from the running one', () => {
  const head = `apiVersion: ${apiVersion}\nkind: DirectorConfiguration\n`;
  using folder = temporaryFolder({ 'director.yaml': head });
  const file = `${folder.path}/director.yaml`;
  const timers = new FakeTime();
  const { logger, problems: logged } = collectProblems();
  const configuration = readDirectorConfiguration(file);
  const watch = new ConfigurationMonitor({ file, configuration, timers, logger, onChange: () => {} });
  const afterEdit = (text: string): string => {
    folder.write('director.yaml', head + text);
    timers.advance(20_000);
    return watch.problems.map(({ reason, message }) => `${reason}: ${message}`).join();
  };
  assert.equal(afterEdit('# only a comment\n'), '');
  assert.match(
    afterEdit('failover: { directors: [192.0.2.1, 192.0.2.2] }\n'),
    /^RestartNeeded: The edit of failover takes/,
  );
  assert.match(afterEdit('failovr: {}\n'), /^ConfigurationInvalid: .*director\.yaml:3:1: /);
  assert.equal(afterEdit(''), '');
  assert.equal(logged.length, 2);
});

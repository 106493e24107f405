/** State directories that releases have written. `state-recorder.ts` records them. */
import { cpSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { Logger } from '#base';
import { temporaryFolder } from '../unit/objects/manifests/temporary-folder.ts';

export type Scenario = 'files' | 'cluster' | 'failover' | 'switch';

/** Where a scenario has its `manifests` and its `state` in the lab. Stored files contain this path. */
export const labFolder = '/run/lvs-operator';

/** The first release had neither failover nor a switch. */
export function scenariosOf(release: string): readonly Scenario[] {
  return release === 'd7cb47d' ? ['files', 'cluster'] : ['files', 'cluster', 'failover', 'switch'];
}

/** Has a folder for each scenario, with `manifests`, `state`, and the kernel's table in `ipvsadm.txt`. */
export function fixturesOf(release: string): string {
  return path.resolve('test/upgrade/fixtures', release, 'state');
}

/** A copy of a scenario that is removed after the test. */
export function copyScenario(release: string, scenario: Scenario) {
  const folder = temporaryFolder();
  cpSync(path.join(fixturesOf(release), scenario), folder.path, { recursive: true });
  const state = path.join(folder.path, 'state');
  const read = (name: string): string => readFileSync(path.join(state, name), 'utf8');
  return { ...folder, state, manifests: path.join(folder.path, 'manifests'), read };
}

/** A logger that keeps the problems of stored data. */
export function collectProblems() {
  const problems: string[] = [];
  const logger: Logger = {
    debug: () => {},
    info: () => {},
    warn: (message, keys) =>
      void problems.push(typeof keys?.['problem'] === 'string' ? keys['problem'] : message),
    error: (message) => void problems.push(message),
    child: () => logger,
  };
  return { problems, logger };
}

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultDirectorConfiguration, formatObjectRef, objectRefOf, parseResource } from '#api';
import { LvsError, type Logger } from '#base';
import { ManifestSource } from '../../../../src/director/source/manifest-source.ts';
import type { SourceSnapshot } from '../../../../src/director/source/desired-source.ts';
import { groupResources, type ManifestFolder, type ManifestObject, type ManifestReading } from '#manifests';
import { FakeTime } from '../../lib/kube/fake-time.ts';
import { virtualServiceObject } from '../../../support/objects.ts';

/** A folder that answers what the test says, and what a director makes of it. */

function manifest(name: string, file: string, address = '192.0.2.1'): ManifestObject {
  const parsed = parseResource(virtualServiceObject(name, { addresses: [{ ip: address }] }));
  assert.ok(parsed.ok);
  const ref = objectRefOf(parsed.resource);
  return { ref, resource: parsed.resource, file, locate: () => ({ file, line: 1, column: 1 }) };
}

function byRef(objects: readonly ManifestObject[]): ReadonlyMap<string, ManifestObject> {
  return new Map(objects.map((object) => [formatObjectRef(object.ref), object]));
}

function whole(...objects: readonly ManifestObject[]): ManifestReading {
  return {
    objects: byRef(objects),
    problems: [],
    notices: [],
    omittedCounts: { error: 0, warning: 0, note: 0 },
    configurations: [],
    files: objects.map(({ file }) => file),
    incompletePaths: [],
    brokenObjects: new Set(),
    standInSources: [],
    isComplete: true,
  } as unknown as ManifestReading;
}

function withBrokenFile(broken: string, ...objects: readonly ManifestObject[]): ManifestReading {
  const problem = {
    file: broken,
    line: 3,
    column: 1,
    severity: 'error',
    reason: 'YamlInvalid',
    message: 'a tab',
    object: undefined,
  };
  return {
    ...whole(...objects),
    problems: [problem],
    files: [...objects.map(({ file }) => file), broken],
    incompletePaths: [broken],
    isComplete: false,
  };
}

const gone = new LvsError('LVS_MANIFEST_FOLDER', 'The folder is gone.');

function world(lastGood: readonly ManifestObject[] = []) {
  const time = new FakeTime();
  const log: string[] = [];
  const write = (message: string): void => void log.push(message);
  const logger: Logger = { debug: write, info: write, warn: write, error: write, child: () => logger };
  const answer: { next: ManifestReading | LvsError; loads: number } = { next: whole(), loads: 0 };
  const answerNext = (): ManifestReading => {
    if (answer.next instanceof LvsError) throw answer.next;
    return answer.next;
  };
  const folder: ManifestFolder = {
    read: answerNext,
    readChanged: answerNext,
    watch: () => {},
    close: () => {},
  };
  const source = new ManifestSource({
    folder,
    path: 'manifests',
    lastGood: {
      listNames: () => new Set(byRef(lastGood).keys()),
      load: () => {
        answer.loads++;
        return { objects: byRef(lastGood), resources: groupResources(lastGood), cluster: undefined };
      },
    },
    configuration: defaultDirectorConfiguration(),
    clock: time,
    timers: time,
    logger,
  });
  const changes: SourceSnapshot[] = [];
  source.watch(() => changes.push(source.current()));
  const read = (next: ManifestReading | LvsError) => {
    answer.next = next;
    source.refresh();
    const view = source.current();
    return {
      names: view.resources.virtualServices.map(({ metadata }) => metadata.name),
      isComplete: view.isComplete,
      problems: view.problems.map(({ where, message }) => `${where}: ${message}`),
      view,
    };
  };
  return { read, log, answer, time, changes, source };
}

describe('a source of manifests', () => {
  it('is not complete before anything was read, nor while the first reading fails', () => {
    const { read } = world();
    assert.equal(read(gone).isComplete, false);
    assert.equal(read(withBrokenFile('b.yaml', manifest('a', 'a.yaml'))).isComplete, false);
    assert.equal(read(whole(manifest('a', 'a.yaml'))).isComplete, true);
  });

  it('removes what a whole reading lacks', () => {
    const { read } = world();
    read(whole(manifest('a', 'a.yaml'), manifest('b', 'b.yaml')));
    assert.deepEqual(read(whole(manifest('a', 'a.yaml'))).names, ['a']);
  });

  it('keeps what a broken file held, and says where it is broken', () => {
    const { read, log } = world();
    const [a, b] = [manifest('a', 'a.yaml'), manifest('b', 'b.yaml')];
    read(whole(a, b));
    const { names, isComplete, problems } = read(withBrokenFile('b.yaml', a));
    assert.deepEqual([names.toSorted(), isComplete, problems], [['a', 'b'], true, ['b.yaml:3:1: a tab']]);
    assert.deepEqual(log, ['b.yaml:3:1: a tab']);
    read(withBrokenFile('b.yaml', a));
    assert.equal(log.length, 1, 'told once');
    read(whole(a, b));
    assert.deepEqual(log.slice(1), ['all manifests are readable again']);
  });

  it('keeps everything while the folder is gone, and goes on with the next reading', () => {
    const { read } = world();
    read(whole(manifest('a', 'a.yaml')));
    const { names, isComplete, problems } = read(gone);
    assert.deepEqual([names, isComplete, problems], [['a'], true, ['manifests: The folder is gone.']]);
    assert.deepEqual(read(whole(manifest('b', 'b.yaml'))).names, ['b']);
  });

  it('starts from the last good state on disk when the folder cannot be read whole', () => {
    const saved = [manifest('a', 'a.yaml'), manifest('b', 'b.yaml')];
    const absent = world(saved).read(gone);
    assert.deepEqual([absent.names.toSorted(), absent.isComplete], [['a', 'b'], true]);
    const broken = world(saved).read(withBrokenFile('b.yaml', manifest('a', 'a.yaml', '192.0.2.9')));
    assert.deepEqual([broken.names.toSorted(), broken.isComplete], [['a', 'b'], true]);
    const [first] = broken.view.resources.virtualServices.filter(({ metadata }) => metadata.name === 'a');
    assert.equal(
      first?.spec.addresses?.[0]?.ip,
      '192.0.2.9',
      'what can be read is newer than what was saved',
    );
  });

  it('does not parse the last good state when the folder is whole', () => {
    const { read, answer } = world([manifest('old', 'old.yaml')]);
    assert.deepEqual(read(whole(manifest('a', 'a.yaml'))).names, ['a']);
    assert.equal(answer.loads, 0);
  });

  it('keeps the resources of an equal reading', () => {
    const { read } = world();
    const a = manifest('a', 'a.yaml');
    assert.equal(read(whole(a)).view.resources, read(whole(a)).view.resources);
  });
});

describe('a folder that loses most of its objects', () => {
  const all = Array.from({ length: 20 }, (_, index) => manifest(`s${index}`, `s${index}.yaml`));
  const few = whole(...all.slice(0, 5));

  it('removes none of them before a second reading agrees, at least 5 s later', () => {
    const { read, answer, time, changes, source, log } = world();
    read(whole(...all));
    const { names, view } = read(few);
    assert.deepEqual([names.length, view.heldRemovals, view.condition.reason], [20, 15, 'RemovalHeld']);
    assert.match(view.condition.message, /lacks 15 of 20 objects/);
    assert.deepEqual(log, [
      'most objects are missing from the folder; they stay until a second reading agrees',
    ]);
    time.advance(1000);
    assert.equal(read(few).names.length, 20, 'a second reading too early');
    time.advance(4100);
    assert.equal(changes.length, 1, 'the source reads again by itself');
    assert.equal(source.current().resources.virtualServices.length, 5);
    assert.deepEqual([source.current().heldRemovals, source.current().condition.reason], [0, 'Read']);
    answer.next = few;
    time.advance(60_000);
    assert.equal(changes.length, 1, 'and only once');
  });

  it('forgets it when the objects are back', () => {
    const { read, time } = world();
    read(whole(...all));
    read(few);
    assert.equal(read(whole(...all)).view.heldRemovals, 0);
    time.advance(10_000);
    assert.equal(read(whole(...all)).names.length, 20);
  });

  it('waits anew when a reading lacks even more, and takes edits meanwhile', () => {
    const { read, time } = world();
    read(whole(...all));
    read(few);
    time.advance(4000);
    const edited = manifest('s0', 's0.yaml', '192.0.2.9');
    const { view, names } = read(whole(edited));
    assert.deepEqual([names.length, view.heldRemovals], [20, 19]);
    const found = view.resources.virtualServices.find(({ metadata }) => metadata.name === 's0');
    assert.equal(found?.spec.addresses?.[0]?.ip, '192.0.2.9');
    time.advance(4000);
    assert.equal(read(whole(edited)).names.length, 20);
  });

  it('while it is gone, is asked again until it can be read', () => {
    const { read, answer, time, source } = world();
    read(whole(...all));
    read(few);
    answer.next = gone;
    time.advance(20_000);
    assert.equal(source.current().resources.virtualServices.length, 20);
    answer.next = few;
    time.advance(2000);
    assert.equal(source.current().resources.virtualServices.length, 5);
  });

  it('is compared with the last good state after a start', () => {
    const { read, time, source } = world(all);
    assert.equal(read(few).names.length, 20);
    time.advance(6000);
    assert.equal(source.current().resources.virtualServices.length, 5);
  });
});

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { DirectorResource } from '#api';
import {
  directorLabel,
  parseDirectorPod,
  parseNode,
  parserOf,
  type DirectorPodRecord,
  type NodeRecord,
} from '#cluster';
import { AbsentDirectors } from '../../../../src/controller/directors/absent-directors.ts';
import { absentConditions } from '../../../../src/controller/directors/absence-cause.ts';
import { DirectorFleet } from '../../../../src/controller/directors/programming.ts';
import { Store } from '#kube';

const onListenerError = (error: unknown): void => assert.fail(String(error));

const waiting = (reason: string) => ({
  restartCount: reason === 'CrashLoopBackOff' ? 7 : 0,
  state: { waiting: { reason, message: `back-off ${Math.random()} s` } },
  lastState: reason === 'CrashLoopBackOff' ? { terminated: { exitCode: 137, reason: 'OOMKilled' } } : {},
});
const running = (restartCount = 0) => ({ restartCount, state: { running: {} } });

/** One node with a director, in the stores of the controller. Time passes only by `look`. */
class Node {
  readonly stores = {
    nodes: new Store<NodeRecord>({ onListenerError }),
    directors: new Store<DirectorResource>({ onListenerError }),
    pods: new Store<DirectorPodRecord>({ onListenerError }),
    virtualServices: { changedVersion: '100' },
    realServers: { changedVersion: '100' },
    realServerSlices: { changedVersion: '100' },
    addressPools: { changedVersion: '100', values: (): object[] => [] },
    isAbsenceReported: () => false,
  };
  absent = new AbsentDirectors(this.stores);
  #version = 1000;
  #nowMs = 0;

  constructor() {
    this.node(true);
  }

  node(isReady: boolean, labels: Record<string, string> = { [directorLabel]: '' }): void {
    const status = { conditions: [{ type: 'Ready', status: isReady ? 'True' : 'Unknown' }] };
    this.#put(this.stores.nodes, parseNode({ metadata: { name: 'a', labels }, status }));
  }

  pod(containerStatus: object, name = 'lvs-director-1'): void {
    const pod = parseDirectorPod({
      metadata: { name, namespace: 'lvs-directors' },
      spec: { nodeName: 'a', containers: [{ image: 'lvs-operator:2' }] },
      status: { containerStatuses: [{ name: 'director', image: 'lvs-operator:2', ...containerStatus }] },
    });
    this.#put(this.stores.pods, pod, name);
  }

  /** What the director writes into its status. */
  reports(through: string, status: object = {}): void {
    const versions = {
      virtualServices: through,
      realServers: through,
      realServerSlices: through,
      addressPools: through,
    };
    const ready = { type: 'Ready', status: 'True', reason: 'Serving', message: 'All.', lastTransitionTime };
    this.director({ conditions: [ready], programmedThrough: versions, ...status });
  }

  /** What the controller writes there. */
  marks(reason: string): void {
    const status = this.stores.directors.get('a')?.status;
    const [ready] = absentConditions([], { reason, message: 'It is gone.' });
    this.director({ ...status, conditions: [{ ...ready, lastTransitionTime }] });
  }

  director(status: object, spec: object = {}): void {
    const metadata = { name: 'a', uid: 'uid', resourceVersion: String(this.#version) };
    const apiVersion = 'networking.lvs-operator.io/v1alpha1';
    this.#put(
      this.stores.directors,
      parserOf('Director')({ apiVersion, kind: 'Director', metadata, spec, status }),
    );
  }

  changes(): void {
    this.stores.realServerSlices.changedVersion = String(++this.#version);
  }

  /** @returns why the director counts as absent after so many more seconds */
  after(seconds: number): string | undefined {
    this.#nowMs += seconds * 1000;
    return this.absent.check(this.#nowMs).absent[0]?.reason;
  }

  get message(): string {
    return this.absent.check(this.#nowMs).absent[0]?.message ?? '';
  }

  #put<T>(store: Store<T>, object: T, key = 'a'): void {
    store.put({ key, uid: 'uid', resourceVersion: String(++this.#version), object });
  }
}

const lastTransitionTime = '2026-01-01T00:00:00Z';

/** A director that works. */
function working(): Node {
  const node = new Node();
  node.pod(running());
  node.reports('100');
  assert.equal(node.after(0), undefined);
  return node;
}

describe('a director that does not work is noticed without a heartbeat', () => {
  it('when the image of an upgrade cannot be pulled', () => {
    const node = working();
    node.pod(waiting('ErrImagePull'));
    assert.equal(node.after(0), undefined);
    node.pod(waiting('ImagePullBackOff'));
    assert.equal(node.after(31), 'ImageNotPulled');
    const { message } = node;
    assert.match(message, /node a .* lvs-directors\/lvs-director-1 cannot pull the image lvs-operator:2\./);
    node.pod(waiting('ErrImagePull'));
    assert.equal(node.message, message, 'thousands of statuses have this message');
    node.pod(running());
    assert.equal(node.after(1), undefined);
  });

  it('in a crash loop, and also in the moments in which it runs', () => {
    const node = working();
    node.pod(waiting('CrashLoopBackOff'));
    node.after(0);
    for (let round = 0; round < 5; round++) {
      node.pod(running(round + 1));
      node.reports('100');
      node.after(5);
      node.pod(waiting('CrashLoopBackOff'));
      node.after(10);
    }
    node.pod(running(9));
    assert.equal(node.after(1), 'Crashing');
    assert.match(node.message, /exit code 137, OOMKilled/);
    assert.equal(node.after(21), undefined);
  });

  it('when its node is not ready', () => {
    const node = working();
    node.node(false);
    assert.equal(node.after(0), undefined);
    assert.equal(node.after(31), 'NodeNotReady');
    node.node(true);
    assert.equal(node.after(0), undefined);
  });

  it('when it hangs: objects change, and it reports nothing', () => {
    const node = working();
    for (let second = 0; second < 100; second += 10) {
      node.changes();
      node.after(10);
    }
    assert.equal(node.after(0), 'Silent');
  });

  it('when a node has the label and never had a director', () => {
    const node = new Node();
    assert.equal(node.after(0), undefined);
    assert.equal(node.after(60), undefined, 'a new node pulls its images first');
    assert.equal(node.after(61), 'NoPod');
    assert.match(node.message, /networking\.lvs-operator\.io\/director/);
  });

  it('also by the next controller, which need not wait again', () => {
    const node = working();
    node.pod(waiting('CrashLoopBackOff'));
    node.after(0);
    assert.equal(node.after(31), 'Crashing');
    node.marks('Crashing');
    node.absent = new AbsentDirectors(node.stores);
    assert.equal(node.after(0), 'Crashing');
  });

  it('also by the next controller if it has never run, once the services say so', () => {
    const node = new Node();
    node.pod(waiting('CrashLoopBackOff'));
    assert.equal(node.after(0), undefined);
    node.absent = new AbsentDirectors({ ...node.stores, isAbsenceReported: () => true });
    assert.equal(node.after(0), 'Crashing');
    assert.equal(node.after(1), 'Crashing');
  });
});

describe('a director that works counts', () => {
  it('while nothing changes for days', () => {
    assert.equal(working().after(200_000), undefined);
  });

  it('while much changes, and it reports a little late each time', () => {
    const node = working();
    for (let round = 0; round < 100; round++) {
      node.changes();
      node.after(1);
      node.reports(String(Number(node.stores.realServerSlices.changedVersion) - 1));
      assert.equal(node.after(1), undefined);
    }
  });

  it('during an upgrade that goes well', () => {
    const node = working();
    const pod = node.stores.pods.entry('lvs-director-1');
    node.stores.pods.remove('lvs-director-1', pod?.uid ?? '', '9999');
    assert.equal(node.after(2), undefined);
    node.pod(waiting('ContainerCreating'), 'lvs-director-2');
    assert.equal(node.after(20), undefined);
    node.pod(running(), 'lvs-director-2');
    assert.equal(node.after(60), undefined);
  });

  it('when it contradicts the controller: only the kubelet of its node is dead', () => {
    const node = working();
    node.node(false);
    node.after(0);
    assert.equal(node.after(31), 'NodeNotReady');
    node.marks('NodeNotReady');
    assert.equal(node.after(1), 'NodeNotReady');
    node.reports('100');
    assert.equal(node.after(1), undefined);
    assert.equal(node.after(600), undefined);
    node.changes();
    assert.equal(node.after(0), undefined);
    assert.equal(node.after(46), 'Silent', 'until it stops reporting');
  });

  it('when it contradicts the controller: it runs as a service of its host, without a pod', () => {
    const node = new Node();
    node.reports('100');
    node.after(0);
    assert.equal(node.after(31), 'NoPod');
    node.marks('NoPod');
    assert.equal(node.after(1), 'NoPod');
    node.reports('100');
    assert.equal(node.after(1), undefined, 'otherwise both would write for ever');
    assert.equal(node.after(600), undefined);
    node.node(false);
    assert.equal(node.after(1), undefined);
    assert.equal(node.after(31), 'NodeNotReady', 'the node loses its power');
  });

  it('not on a node without the label, nor during maintenance', () => {
    const node = working();
    node.node(false, {});
    node.after(0);
    assert.equal(node.after(200), undefined);
    node.node(false);
    const maintenance = { since: lastTransitionTime, active: 0, inactive: 0 };
    node.director({ maintenance }, { maintenance: { drain: true } });
    node.after(0);
    assert.equal(node.after(200), undefined);
  });
});

describe('with a dead director', () => {
  const absent = [
    { node: 'b', reason: 'Crashing', message: 'The director on node b does not run.' },
  ] as const;
  const question = {
    object: 'VirtualService default/web',
    neededVersions: { virtualServices: '5' },
    wasProgrammed: true,
  };

  it('no VirtualService is programmed on every director', () => {
    const { verdict, directors, programmed } = new DirectorFleet([], absent).programmingOf(question);
    assert.deepEqual([verdict.kind, directors, programmed], ['absent', 1, 0]);
  });

  it('its other conditions are unknown', () => {
    const stored = { type: 'Programmed', status: 'True', reason: 'TableEqualsGoal', message: '' } as const;
    const [ready, programmed] = absentConditions([{ ...stored, lastTransitionTime }], absent[0]);
    assert.deepEqual([ready?.status, programmed?.status], ['False', 'Unknown']);
    assert.match(programmed?.message ?? '', /Last report: True, TableEqualsGoal/);
  });
});

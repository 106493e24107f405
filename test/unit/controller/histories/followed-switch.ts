/** An L7 switch without HAProxy. Like the real one, it computes only when its source has woken it. */
import assert from 'node:assert/strict';
import { connectCluster, type ClusterConnection } from '#cluster';
import { ClusterStateSource } from '../../../../src/l7/switch/cluster-state-source.ts';
import type { DesiredSwitchState } from '../../../../src/l7/switch/desired/desired-state.ts';
import { Resync } from '../../../../src/l7/switch/resync.ts';
import { RecordingLogger } from '../../lib/kube/objects.ts';
import { ownTime, time } from '../../lib/kube/own-time.ts';
import { comparable } from '../../l7/switch/comparable-state.ts';

export class FollowedSwitch {
  readonly source: ClusterStateSource;
  readonly #connection: ClusterConnection;
  desired: DesiredSwitchState | undefined;

  constructor(kubeconfigFile: string, namespace: string) {
    const connection = connectCluster({
      kubeconfig: { file: kubeconfigFile },
      userAgent: 'lvs-test',
      ...ownTime,
      random: Math.random,
    });
    this.#connection = connection;
    this.source = new ClusterStateSource({
      connection,
      logger: new RecordingLogger(),
      namespace,
      hasIngresses: true,
    });
    let cancel = (): void => {};
    this.source.watch(() => {
      cancel();
      cancel = time.after(0, () => {
        if (this.source.version() !== undefined) this.desired = this.compute();
      });
    });
  }

  compute(): DesiredSwitchState {
    return this.source.compute({
      ownAddresses: ['10.8.9.1'],
      isUp: () => true,
      weightOf: () => undefined,
      hasLeft: () => false,
      takenPorts: new Set(),
      rejectedCertificates: new Map(),
      allocations: this.desired?.allocations ?? [],
    });
  }

  /** Asserts that a new translation gives the state that it has, and that a resync finds nothing to repair. */
  check(story: string): void {
    const followed = this.desired ?? assert.fail('the L7 switch has read the cluster');
    const resync = new Resync(time, 0);
    this.desired = resync.compute(this.source, () => this.compute(), true);
    assert.deepEqual({ [story]: comparable(followed) }, { [story]: comparable(this.desired) });
    assert.equal(resync.repairs, 0, story);
  }

  async close(): Promise<void> {
    await time.during(this.source.close());
    await this.#connection.close();
  }
}

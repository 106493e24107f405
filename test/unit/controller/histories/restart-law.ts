/**
 * The law: whatever has happened, and in whatever order the watches deliver it, a restarted controller changes no object,
 * and an L7 switch has what it would compute anew. The resync is off, so both must have been woken by every change.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { objectKey } from '#base';
import * as types from '#cluster';
import { makeCertificate } from '#http-server';
import { isKubeError, type KubeObject, type ResourceType } from '#kube';
import { isProgressCondition } from '#api';
import { Environment } from '../../../apiserver/environment.ts';
import { sleep, time } from '../../lib/kube/own-time.ts';
import type { Raw, StartOptions } from '../cluster-rig.ts';
import { GatewayRig, withGatewayApi } from '../gateways/gateway-rig.ts';
import { listSwitchPod } from '../gateways/switch-pods.ts';
import { anyEdit, anyReport, directorPod, firstEdits, objectOf, type Edit } from './edits.ts';
import { FollowedSwitch } from './followed-switch.ts';

const controllerOptions: StartOptions = {
  resyncMs: Infinity,
  lease: { durationMs: 600_000, renewDeadlineMs: 500_000, retryPeriodMs: 20_000 },
  hasSwitches: true,
  hasIngresses: true,
  servesWithoutClass: true,
  leaseNamespace: 'shop',
  directorNamespace: 'shop',
};

/** Longer than every delay after which the controller changes its mind, such as that for a director that lags. */
const restMs = 16_000;

/** A round is short, because a later edit would repair what an earlier one has left wrong. */
const anyRound = fc.record({
  steps: fc.array(
    fc.record({ edit: anyEdit, isLate: fc.boolean(), pauseMs: fc.constantFrom(0, 0, 30, 700) }),
    {
      minLength: 1,
      maxLength: 4,
    },
  ),
  /** Late watches of what the controller writes itself, and of the director. */
  alsoLate: fc.subarray(
    [
      'virtualservices',
      'realservers',
      'realserverslices',
      'virtualaddresses',
      'gateways',
      'services',
      'directors',
    ],
    { maxLength: 1 },
  ),
  /** A watch that has ended gets the events that it missed. One that has expired lists again. */
  ending: fc.constantFrom('end', 'end', 'expire'),
  report: fc.option(anyReport, { freq: 2 }),
});

type Round = typeof anyRound extends fc.Arbitrary<infer T> ? T : never;

const written = [
  types.virtualServiceType,
  types.realServerType,
  types.realServerSliceType,
  types.virtualAddressType,
  types.addressPoolType,
  types.directorType,
  types.serviceType,
  types.gatewayClassType,
  types.gatewayType,
  types.listenerSetType,
  types.tcpRouteType,
  types.udpRouteType,
  types.httpRouteType,
  types.grpcRouteType,
  types.tlsRouteType,
  types.backendTlsPolicyType,
  types.ingressType,
];

export async function checkHistory(seed: number, rounds: number): Promise<void> {
  const environment = new Environment('in-process', withGatewayApi);
  await environment.open();
  const cluster = new Cluster(environment);
  const followed = new FollowedSwitch(environment.kubeconfigFile, 'shop');
  try {
    await cluster.fill(seed);
    const drawn = await fc.sample(anyRound, { seed, numRuns: rounds, plugins: [fc.unbiased()] });
    for (const [index, round] of drawn.entries()) {
      const steps = JSON.stringify(round, (name, value) => (name === 'type' ? (value.kind ?? value) : value));
      const story = `seed ${seed}, round ${index}: ${steps}`;
      await cluster.play(round);
      followed.check(story);
      const before = await cluster.read();
      await cluster.restart(controllerOptions);
      await cluster.settled(3000);
      const after = await cluster.read();
      const keys = [...new Set([...before.keys(), ...after.keys()])];
      const changed = keys.filter(
        (key) => JSON.stringify(before.get(key)) !== JSON.stringify(after.get(key)),
      );
      const ofChanged = (objects: typeof before) => changed.map((key) => [key, objects.get(key)]);
      assert.deepEqual({ [story]: ofChanged(before) }, { [story]: ofChanged(after) });
    }
  } finally {
    await followed.close();
    await cluster.close();
    await environment.close();
  }
}

/** Reconciling turns into Stalled by time alone, which may happen during a restart. */
function withoutDeadline(status: unknown): unknown {
  return JSON.parse(JSON.stringify(status ?? {}), (_, value) =>
    isProgressCondition(value ?? {}) ? { reason: value.reason, message: value.message } : value,
  );
}

class Cluster extends GatewayRig {
  #report: Raw = {};

  async fill(seed: number): Promise<void> {
    for (const key of ['default', 'shop', 'team'])
      await this.#apply({
        type: types.namespaceType,
        key,
        fields: { metadata: { labels: { team: 'yes' } } },
      });
    const { cert, key } = makeCertificate('*.example.org', time.wallMs(), Buffer.alloc(8, 1));
    const data = { 'tls.crt': btoa(cert), 'tls.key': btoa(key) };
    await this.#apply({
      type: types.secretType,
      key: 'team/site',
      fields: { type: 'kubernetes.io/tls', data },
    });
    await this.#apply({ type: types.configMapType, key: 'shop/ca', fields: { data: { 'ca.crt': cert } } });
    await this.director('a');
    await this.#apply({
      type: types.podType,
      key: 'shop/a',
      fields: directorPod(this.environment.clusterName('a')),
    });
    await this.start(controllerOptions);
    for (const edit of await firstEdits(seed)) await this.#apply(edit);
    await this.#rest();
  }

  async play({ steps, alsoLate, ending, report }: Round): Promise<void> {
    const { faults } = this.environment.inProcess ?? assert.fail();
    const resources = [
      ...steps.flatMap(({ edit, isLate }) => (isLate ? [edit.type.plural] : [])),
      ...alsoLate,
    ];
    const late = [...new Set(resources)].map((resource) => faults.watches({ resource }));
    for (const watch of late.flat()) watch.stall();
    this.#report = report ?? this.#report;
    for (const { edit, pauseMs } of steps) {
      await this.#apply(edit);
      await sleep(pauseMs);
    }
    await this.director('a', this.#report);
    for (const watches of late.toReversed()) {
      await sleep(1000);
      for (const watch of watches) watch[ending]();
    }
    await this.#rest();
  }

  async read(): Promise<ReadonlyMap<string, unknown>> {
    const lists = await Promise.all(written.map((type) => this.#list(type)));
    return new Map(
      lists.flatMap((objects, index) =>
        objects.map(({ metadata, spec, status }) => [
          `${written[index]?.kind} ${objectKey(metadata)}`,
          { uid: metadata.uid, annotations: metadata.annotations, spec, status: withoutDeadline(status) },
        ]),
      ),
    );
  }

  /** Lets the director and Kubernetes follow, until the controller has nothing more to write. */
  async #rest(): Promise<void> {
    let last: unknown;
    for (let attempt = 0; ; attempt++) {
      assert.ok(attempt < 20, 'the controller comes to rest');
      await listSwitchPod(this.client, 'shop');
      await this.settled(1100);
      await this.director('a', this.#report);
      await sleep(attempt === 0 ? 2000 : restMs);
      // The director must also follow a change to Stalled, which `read` leaves out.
      const followed = written.filter((type) => type !== types.directorType);
      const now = JSON.stringify(await Promise.all(followed.map((type) => this.#list(type))));
      if (now === last) return;
      last = now;
    }
  }

  async #list(type: ResourceType): Promise<readonly KubeObject[]> {
    return (await this.client.listPage(type, {}, {})).items as KubeObject[];
  }

  async #apply(edit: Edit): Promise<void> {
    const { type, key, fields } = edit;
    const found = (await this.#list(type)).find(({ metadata }) =>
      key.endsWith('*') ? objectKey(metadata).startsWith(key.slice(0, -1)) : objectKey(metadata) === key,
    );
    const remove = async () => found && this.client.delete(type, found.metadata, String(found.metadata.uid));
    if (fields === undefined) return remove();
    const { status, ...object } = objectOf(edit);
    const apply = () => this.client.apply(type, object, { fieldManager: 'people', isForced: true });
    await apply().catch(async (error: unknown) => {
      // Some fields are immutable.
      if (found === undefined || !isKubeError(error, 'LVS_KUBE_REFUSED')) throw error;
      await remove();
      await apply();
    });
    if (status !== undefined)
      await this.client.mergePatch(type, object.metadata, { status }, { subresource: 'status' });
  }
}

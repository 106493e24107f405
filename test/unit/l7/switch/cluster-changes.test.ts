/** A translation that follows the watches of a cluster equals a new one. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as fc from 'fast-check';
import {
  connectCluster,
  endpointSliceType,
  gatewayType,
  httpRouteType,
  podType,
  serviceType,
} from '#cluster';
import { ClusterStateSource } from '../../../../src/l7/switch/cluster-state-source.ts';
import { describeRoutes } from '../../../../src/l7/switch/desired/describe-routes.ts';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { ClusterObjects } from '../../objects/cluster/cluster-objects.ts';
import { withGatewayApi } from '../../controller/gateways/gateway-rig.ts';
import { RecordingLogger } from '../../lib/kube/objects.ts';
import { hostTime } from '../../lib/kube/own-time.ts';
import { until } from '../../../support/until.ts';
import { comparable } from './comparable-state.ts';
import { GatewayObjects } from './gateway-objects.ts';

const pick = fc.constantFrom;
const [route, service, pod] = [pick('r1', 'r2', 'r3', 'r4'), pick('s1', 's2'), pick(1, 2, 3)];
const edits = fc.oneof(
  fc.tuple(
    pick('route'),
    route,
    pick([], ['*.a.org'], ['w.a.org'], ['b.org']),
    pick('/', '/a'),
    service,
    pick(0, 0, 1, 60),
  ),
  fc.tuple(pick('route'), route, pick(['w.a.org'], ['b.org']), pick('/', '/a'), service, pick(0, 60)),
  fc.tuple(pick('slice'), pick('x', 'y'), service, fc.subarray([1, 2, 3])),
  fc.tuple(pick('service'), service, pick(80, 80, 81)),
  fc.tuple(pick('pod'), pod, pick('10.8.0.', '10.8.0.', '10.8.1.')),
  fc.oneof(
    fc.tuple(pick('remove'), pick(httpRouteType), route),
    fc.tuple(pick('remove'), pick(serviceType), service),
    fc.tuple(pick('remove'), pick(endpointSliceType), pick('x', 'y')),
  ),
);

/** Twice 60 conditions, which inherit each other. A few such routes exceed the limit of a namespace. */
const rulesOf = (name, path, backend, conditions) =>
  (conditions === 0 ? [''] : ['x', 'y']).map((header) => ({
    backendRefs: [{ name: backend, port: 80 }],
    matches: Array.from({ length: Math.max(1, conditions) }, (_, index) => ({
      path: { value: path },
      headers: header === '' ? [] : [{ name: header, value: `${name}-${index}` }],
    })),
  }));

onEveryServer(
  'an L7 switch in a changing cluster',
  (server) => {
    it('has what a new process would compute, and needs no new translation for most changes', async (test) => {
      const { namespace } = server;
      const client = server.connect();
      const [objects, gateways] = [
        new ClusterObjects(client, namespace),
        new GatewayObjects(client, namespace),
      ];
      await gateways.gateway(10_080);
      const connection = connectCluster({
        kubeconfig: { file: server.kubeconfigFile },
        userAgent: 'lvs-test',
        ...hostTime,
        random: Math.random,
      });
      const source = new ClusterStateSource({ connection, logger: new RecordingLogger(), namespace });
      test.after(async () => {
        await source.close();
        await connection.close();
      });
      source.watch(() => {});
      await until('the watches are complete', async () => source.version() !== undefined);
      const facts = {
        ownAddresses: ['10.8.9.9'],
        isUp: () => true,
        weightOf: () => undefined,
        hasLeft: () => false,
        takenPorts: new Set(),
        rejectedCertificates: new Map(),
      };
      // With other allocations than its own, the source translates everything.
      const computeAll = () => source.compute({ ...facts, allocations: [] });
      let last = computeAll();
      const follow = () => {
        const { secrets, allocations } = last;
        last = source.compute({ ...facts, allocations });
        return last.secrets === secrets;
      };
      const unlessMissing = (error) => assert.equal(error.code, 'LVS_KUBE_NOT_FOUND');
      const actions = {
        route: (name, hosts, ...rest) => gateways.route(name, hosts, rulesOf(name, ...rest)),
        slice: (name, owner, pods) =>
          gateways.slice(
            name,
            owner,
            Object.fromEntries(pods.map((number) => [`p${number}`, `10.8.0.${number}`])),
          ),
        service: (name, port) => gateways.service(name, port),
        remove: (type, name) => objects.remove(type, name).catch(unlessMissing),
        pod: async (number, network) => {
          await objects.get(podType, `p${number}`).then(() => objects.endPod(`p${number}`), unlessMissing);
          await objects.createPod(`p${number}`, network + number, {});
        },
      };
      const seen = { followed: 0, withServers: 0, withExcess: 0 };
      const written = new Map<string, number>();
      // The seed is fixed, so that the history is known to have each case. Events may lag behind it.
      for (const [index, [action, ...args]] of (
        await fc.sample(edits, { numRuns: 150, seed: 1 })
      ).entries()) {
        await actions[action](...args);
        if (action === 'route') written.set(args[0], args[4]);
        if (action === 'remove') written.delete(args[1]);
        await objects.get(gatewayType, 'site');
        source.version();
        if (follow()) seen.followed++;
        if (last.servingDrainTimeouts.size > 0) seen.withServers++;
        const heavy = [...written].filter(([, conditions]) => conditions === 60);
        if (heavy.length > 2) seen.withExcess++;
        if (index % 2 === 0) continue;
        const followed = last;
        last = computeAll();
        assert.deepEqual(comparable(followed), comparable(last), `after edit ${index}`);
      }
      assert.ok(seen.followed > 20 && seen.withServers > 0 && seen.withExcess > 0, JSON.stringify(seen));

      // The controller counts the routes in the status of the Gateway.
      for (const name of written.keys()) await objects.remove(httpRouteType, name);
      const has = async (pattern: RegExp) => pattern.test(describeRoutes((last = computeAll())).join());
      await gateways.route('first', ['first.org'], [{}]);
      await until('only the first route is there', () => has(/^[^,]*first.org[^,]*$/));
      const { secrets } = last;
      const conditions = [];
      const listeners = [{ name: 'http', attachedRoutes: 2, supportedKinds: [], conditions }];
      await objects.patch(gatewayType, 'site', { status: { listeners } }, 'status');
      await gateways.route('second', ['second.org'], [{}]);
      await until('the second route is there', async () => (follow(), describeRoutes(last).length === 2));
      assert.equal(last.secrets, secrets);
    });
  },
  withGatewayApi,
);

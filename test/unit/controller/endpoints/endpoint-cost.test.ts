/** What an event costs in a large cluster: it must not grow with what it does not concern. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { parseIpAddress } from '#base';
import { createServerPolicy } from '#plan';
import { keysOfPod } from '../../../../src/controller/endpoints/real-server-triggers.ts';
import { resolveEndpoints } from '../../../../src/controller/endpoints/resolve-endpoints.ts';
import { SliceView } from '../../../../src/controller/endpoints/slice-view.ts';
import { planSliceWrites, sliceEntryOf } from '../../../../src/controller/endpoints/slice-writes.ts';
import { createEndpointLookup } from '../../../../src/controller/endpoints/store-lookup.ts';
import { MemoryStores } from '../stores/memory-stores.ts';
import { pod, realServer, virtualService } from '../objects.ts';

const realServers = 1000;
const podsOfEach = 10;

/** Counts the objects that a store hands out in lists. */
function countReads<Store extends object>(store: Store, onRead: (count: number) => void): Store {
  return new Proxy(store, {
    get: (target, name) => {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function') return member;
      return (...args: unknown[]) => {
        const result: unknown = member.apply(target, args);
        if (typeof result !== 'object' || result === null || !(Symbol.iterator in result)) return result;
        const list = [...(result as Iterable<unknown>)];
        onRead(list.length);
        return list;
      };
    },
  });
}

it('reads the objects of one RealServer among 10,000 pods and 1,000 RealServers', () => {
  const stores = new MemoryStores();
  stores.putVirtualService(virtualService());
  const podOf = (number: number, isReady: boolean) =>
    pod(`p${number}`, {
      ips: [parseIpAddress(`10.${number >> 16}.${(number >> 8) & 255}.${number & 255}`)],
      labels: {
        app: `app-${number % realServers}`,
        'pod-template-hash': `h${number % realServers}`,
        part: 'shop',
      },
      isReady,
    });
  for (let number = 0; number < realServers * podsOfEach; number++) stores.putPod(podOf(number, true));
  for (let number = 0; number < realServers; number++) {
    const podSelector = { matchLabels: { app: `app-${number}` } };
    stores.putRealServer(realServer({ podSelector }, `rs${number}`));
  }
  const policy = createServerPolicy({
    facts: { ownAddresses: [], uplinks: [], unavailableSchedulers: [], reservedCidrs: [] },
    addressPools: [],
    namespaceLabels: undefined,
  });
  const view = new SliceView(stores.realServerSlices);
  let writes = 0;
  const events = 2000;
  let reads = 0;
  const onRead = (count: number): void => void (reads += count);
  const counted = {
    pods: countReads(stores.pods, onRead),
    endpointSlices: countReads(stores.endpointSlices, onRead),
    realServers: countReads(stores.realServers, onRead),
    virtualServices: countReads(stores.virtualServices, onRead),
    nodes: countReads(stores.nodes, onRead),
    servicePorts: countReads(stores.servicePorts, onRead),
    realServerSlices: stores.realServerSlices,
  };
  for (let event = 0; event < events; event++) {
    const changed = podOf((event * 7919) % (realServers * podsOfEach), event % 2 === 0);
    stores.putPod(changed);
    for (const key of keysOfPod(counted, changed)) {
      const entry = stores.realServers.entry(key);
      assert.ok(entry);
      const { endpoints } = resolveEndpoints(
        entry.object,
        createEndpointLookup(entry.object, counted, { policy, grant: 'granted' }),
      );
      const owner = {
        namespace: 'shop',
        name: entry.object.metadata.name,
        uid: entry.uid,
        virtualServiceName: 'web',
      };
      const entries = endpoints.map(sliceEntryOf);
      writes += planSliceWrites({ owner, ...view.slicesOf(owner), entries }).length;
    }
  }
  assert.equal(writes, events, 'one RealServer is concerned, and one slice');
  assert.ok(reads / events < 5 * podsOfEach, `${reads / events} objects read for each event`);
});

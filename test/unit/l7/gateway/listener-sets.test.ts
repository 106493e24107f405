import assert from 'node:assert/strict';
import { it } from 'node:test';
import { parseGateway, parseListenerSet } from '#cluster';
import { validateListeners, withListenerSets } from '#gateway';

const gateway = parseGateway({
  metadata: { namespace: 'edge', name: 'edge' },
  spec: {
    allowedListeners: { namespaces: { from: 'All' } },
    listeners: [{ name: 'http', port: 80, protocol: 'HTTP' }],
  },
});

function set(namespace: string, count: number, portOf: (index: number) => number) {
  const listeners = Array.from({ length: count }, (_, index) => ({
    name: `l${index}`,
    port: portOf(index),
    protocol: 'HTTP',
    hostname: `${index}.${namespace}.org`,
  }));
  return parseListenerSet({ metadata: { namespace, name: 'set' }, spec: { listeners } });
}

it('one namespace cannot take all listeners or ports of a Gateway', () => {
  const sets = [
    set('a', 300, () => 80),
    set('b', 20, (index) => 8000 + index),
    set('c', 2, (index) => 80 + index),
  ];
  const whole = withListenerSets(gateway, sets, () => ({}));
  const valid = validateListeners(whole, { hasSwitches: true }).filter(
    ({ problem }) => problem === undefined,
  );
  const byNamespace = Map.groupBy(valid, ({ listener }) => listener.origin?.set.namespace);
  assert.deepEqual(
    [...byNamespace.values()].map(({ length }) => length),
    [1, 256, 16, 2],
  );
});

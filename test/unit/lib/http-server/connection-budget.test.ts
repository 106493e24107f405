import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { describe, it } from 'node:test';
import { ConnectionBudget } from '../../../../src/lib/http-server/connection-budget.ts';

class Connection extends EventEmitter {
  isOpen = true;
  readonly remoteAddress: string;
  constructor(budget: ConnectionBudget, remoteAddress: string) {
    super();
    this.remoteAddress = remoteAddress;
    budget.admit(this as unknown as Socket);
  }
  destroy(): void {
    this.isOpen = false;
    this.emit('close');
  }
}

const countOpen = (connections: readonly Connection[]): number =>
  connections.filter(({ isOpen }) => isOpen).length;

describe('connections that clients hold open without end', () => {
  it('cannot keep out the kubelet, whatever address it comes from', () => {
    const budget = new ConnectionBudget();
    const crowd = Array.from(
      { length: 1000 },
      (_, number) => new Connection(budget, `198.51.100.${number % 50}`),
    );
    assert.equal(countOpen(crowd), 128);
    const kubelet = new Connection(budget, '192.0.2.1');
    for (let number = 0; number < 200; number++) new Connection(budget, `198.51.100.${number % 50}`);
    assert.ok(kubelet.isOpen);
  });

  it('cannot keep out a new connection of their own address', () => {
    const budget = new ConnectionBudget();
    const own = Array.from({ length: 40 }, () => new Connection(budget, '127.0.0.1'));
    assert.equal(countOpen(own), 16);
    assert.ok(own.at(-1)?.isOpen);
  });

  it('stay within the limit when the evicted connection is the only one of the arriving client', () => {
    const budget = new ConnectionBudget();
    const crowd = Array.from({ length: 128 }, (_, number) => new Connection(budget, `198.51.100.${number}`));
    const again = new Connection(budget, '198.51.100.0');
    for (const connection of [again, ...crowd]) connection.destroy();
    const next = Array.from({ length: 128 }, (_, number) => new Connection(budget, `203.0.113.${number}`));
    assert.equal(countOpen(next), 128);
  });

  it('count as one client for a whole IPv6 subnet', () => {
    const budget = new ConnectionBudget();
    const own = Array.from({ length: 40 }, (_, number) => new Connection(budget, `2001:db8::${number + 1}`));
    assert.equal(countOpen(own), 16);
  });
});

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { LvsError } from '#base';
import { AddressLifetimes } from '../../../../src/redundancy/failover/addresses/address-lifetimes.ts';
import { placeholderAddress } from '../../../../src/redundancy/failover/keepalived/keepalived-configuration.ts';

const refusal = new LvsError('LVS_KERNEL_REFUSED', 'ENOBUFS');
const vip = { ip: '192.0.2.10', device: 'eth0', family: 'IPv4', prefixLength: 32 };

function master() {
  const kernel = {
    refuses: true,
    done: [] as string[],
    addresses: [vip, { ip: placeholderAddress(1, 'IPv4'), device: 'lo' }],
  };
  const request = (name: string) => () => {
    if (kernel.refuses) throw refusal;
    kernel.done.push(name);
  };
  const link = {
    observeAddresses: () => kernel.addresses,
    setVipLifetime: request('renew'),
    removeAddresses: request('remove'),
  };
  const router = {
    peers: {},
    configuredInstances: [{ virtualRouterId: 1, addresses: [vip] }],
    observeHeldAddresses: () => [],
  };
  return { kernel, lifetimes: new AddressLifetimes(router, link, undefined) };
}

it('a refused renewal is repeated in the next second', () => {
  const { kernel, lifetimes } = master();
  const renew = (nowMs: number) => lifetimes.renew([{ virtualRouterId: 1, isMaster: true, vips: [] }], nowMs);
  renew(0);
  assert.throws(() => renew(3000), refusal);
  kernel.refuses = false;
  renew(4000);
  assert.deepEqual(kernel.done, ['renew']);
});

it('a VIP that a former master cannot remove is reported, and removed later', () => {
  const { kernel, lifetimes } = master();
  lifetimes.restore(kernel.addresses, 0);
  kernel.addresses = [vip];
  lifetimes.restore(kernel.addresses, 1000);
  assert.equal(lifetimes.failure, refusal);
  kernel.refuses = false;
  lifetimes.restore(kernel.addresses, 2000);
  assert.deepEqual([lifetimes.failure, kernel.done], [undefined, ['remove']]);
});

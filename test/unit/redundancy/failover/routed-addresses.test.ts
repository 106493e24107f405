import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, it } from 'node:test';
import { ipBits, ipFamily, parseIpAddress } from '#base';
import { RoutedAddresses } from '../../../../src/redundancy/failover/addresses/routed-addresses.ts';
import { vipAddressProtocol, type ObservedAddress } from '#host-network';

const vip = parseIpAddress('203.0.113.10');
const vip6 = parseIpAddress('2001:db8:9::10');
const address = (ip: typeof vip, protocol: number): ObservedAddress => {
  const family = ipFamily(ip);
  return { ip, prefixLength: ipBits(family), device: 'lvs0', family, protocol, isTentative: false };
};
let host: ObservedAddress[];
/** `203.0.113.10 60`, in their order. */
let lifetimes: string[];
let localRoutes: readonly string[];
let commands: { readonly keep: string; readonly limit: string };
let routed: RoutedAddresses;

beforeEach(() => {
  host = [address(vip, vipAddressProtocol)];
  localRoutes = [];
  lifetimes = [];
  const folder = mkdtempSync(join(tmpdir(), 'routed-'));
  const link = {
    observeAddresses: () => host,
    keepLocalRoutes: (vips: readonly string[]) => void (localRoutes = vips),
    setVipLifetime: (bindings: readonly { readonly vip: string }[], seconds: number | undefined) =>
      void lifetimes.push(...bindings.map((one) => `${one.vip} ${seconds}`)),
  };
  commands = { keep: join(folder, 'keep'), limit: join(folder, 'limit') };
  routed = new RoutedAddresses(link, commands, 60);
});

describe('routed addresses', () => {
  it('have a lifetime that is renewed, while another director is to keep them', () => {
    routed.reconcile([vip], 'Other', 0);
    routed.reconcile([vip], 'Other', 14_000);
    assert.deepEqual(lifetimes, [`${vip} 60`]);
    routed.reconcile([vip], 'Other', 15_000);
    assert.equal(lifetimes.length, 2);
  });

  it('have none at the director that is to keep them', () => {
    routed.reconcile([vip], 'Other', 0);
    routed.reconcile([vip], 'This', 1000);
    routed.reconcile([vip], 'This', 15_000);
    assert.deepEqual(lifetimes, [`${vip} 60`, `${vip} undefined`]);
  });

  it('are made permanent once without an election, and not again for each new VIP', () => {
    routed.reconcile([vip], undefined, 0);
    host.push(address(vip6, vipAddressProtocol));
    routed.reconcile([vip, vip6], undefined, 1000);
    assert.deepEqual(lifetimes, [`${vip} undefined`]);
  });

  it('keep their lifetime while keepalived restarts, and lose it when it does not come back', () => {
    routed.reconcile([vip], 'This', 0);
    routed.reconcile([vip], 'Other', 1000);
    routed.reconcile([vip], undefined, 2000);
    routed.reconcile([vip], undefined, 30_999);
    assert.deepEqual(lifetimes, [`${vip} undefined`, `${vip} 60`, `${vip} 60`]);
    routed.reconcile([vip], undefined, 31_000);
    routed.reconcile([vip], undefined, 90_000);
    assert.deepEqual(lifetimes.slice(3), [`${vip} undefined`]);
  });

  it('that drain keep their lifetime and their local route until they are released', () => {
    routed.reconcile([vip], 'Other', 0);
    routed.reconcile([], 'Other', 1000);
    routed.reconcile([], 'Other', 16_000);
    assert.deepEqual([lifetimes.length, localRoutes], [3, [vip]]);
    routed.release([{ vip, device: 'lvs0', announce: false }]);
    assert.deepEqual(localRoutes, []);
  });

  it('have a local route before keepalived runs, and none without an election', () => {
    routed.reconcile([vip], 'Unknown', 0);
    assert.deepEqual(localRoutes, [vip]);
    routed.reconcile([vip], undefined, 1000);
    assert.deepEqual(localRoutes, []);
  });

  it('of another program are left alone', () => {
    host = [address(vip, 0), address(vip6, vipAddressProtocol)];
    routed.reconcile([vip, vip6], 'Other', 0);
    assert.deepEqual(lifetimes, [`${vip6} 60`]);
    assert.deepEqual(localRoutes, [vip6]);
  });

  it('are known to keepalived, but for those that were withdrawn', () => {
    const read = () => readFileSync(commands.keep, 'utf8');
    routed.writeCommands([vip, vip6]);
    assert.match(read(), /^address replace 203\.0\.113\.10\/32 dev lvs0 valid_lft forever/);
    assert.match(readFileSync(commands.limit, 'utf8'), /2001:db8:9::10\/128 dev lvs0 valid_lft 60 /);
    routed.writeCommands([]);
    assert.equal(read(), '');
  });

  it('that were withdrawn are not known to keepalived although the disk is full', () => {
    routed.writeCommands([vip6]);
    const alone = readFileSync(commands.keep, 'utf8');
    routed.writeCommands([vip, vip6]);
    // A folder in the place of a new file refuses it as a full disk does.
    mkdirSync(`${commands.keep}.next`);
    routed.writeCommands([vip6]);
    assert.equal(readFileSync(commands.keep, 'utf8'), alone);
  });

  it('are told to keepalived again after it has ended for good', () => {
    routed.writeCommands([vip]);
    rmSync(commands.keep);
    routed.writeCommands([vip]);
    assert.match(readFileSync(commands.keep, 'utf8'), /203\.0\.113\.10/);
  });
});

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { defaultDirectorConfiguration } from '#api';
import { SettingsMonitor } from '../../../../src/director/host/settings-monitor.ts';
import { nodePathAddress } from '#host-network';

it("a network manager's address on a node path is a problem", () => {
  const monitor = new SettingsMonitor(defaultDirectorConfiguration(), { warn() {} });
  const reasonsWith = (...ips: string[]) =>
    monitor
      .check({
        addresses: ips.map((ip) => ({ ip, device: 'lvs-in' })),
        addressPools: [],
        lacksElection: false,
      })
      .map(({ reason }) => reason);
  assert.deepEqual(reasonsWith(nodePathAddress, 'fe80::1'), []);
  assert.deepEqual(reasonsWith(nodePathAddress, '192.0.2.77'), ['DeviceManaged']);
});

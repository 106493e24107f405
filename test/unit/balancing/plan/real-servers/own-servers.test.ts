import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { createServerPolicy } from '#plan';
import { addressPool, desire, realServer, virtualService } from '../world.ts';

const [own, peer, vip] = ['10.1.0.1', '10.1.0.2', '192.0.2.10'];
const host = { ownAddresses: [own], uplinks: [], unavailableSchedulers: [], reservedCidrs: [] };
const cluster = {
  nodeAddresses: [own, peer],
  podCidrs: [],
  serviceCidrs: [],
  apiServerAddresses: [own, peer],
};
const open = addressPool('open', { namespaces: ['*'], realServerCIDRs: ['10.1.0.0/24', `${vip}/32`] });
const granting = (spec = {}) =>
  addressPool('api', {
    namespaces: ['default'],
    realServerCIDRs: [`${own}/32`],
    allowedControlPorts: [6443],
    ...spec,
  });

function serversOf({ service = {}, server = {}, rips = [own], facts = {}, pools = [open] }) {
  const { services } = desire({
    virtualServices: [virtualService('web', service)],
    realServers: [realServer('web', 'web', rips, server)],
    addressPools: pools,
    facts: { ...host, ...facts },
  });
  const servers = [...services.values()].flatMap(({ realServers }) => [...realServers]);
  return servers.flatMap(([key, { intent }]) => (intent === 'Serving' ? key : [])).join(' ');
}

describe('a control port', () => {
  const service = { ports: [{ port: 6443 }], healthCheck: { tcp: {}, port: 6443 } };
  it('is served and checked only where a pool allows it', () => {
    const pools = [open, granting()];
    assert.equal(serversOf({ service }), '');
    assert.equal(serversOf({ service, pools }), `${own}:6443`);
    assert.equal(serversOf({ service: { ports: [{ port: 2379 }] }, pools }), '');
    assert.equal(serversOf({ service, pools: [open, granting({ namespaces: ['other'] })] }), '');
  });

  it('of the API server is open to that namespace, address and port alone', () => {
    const addressPools = [open, granting()];
    const policy = createServerPolicy({
      facts: { ...host, cluster },
      addressPools,
      namespaceLabels: undefined,
    });
    const reason = (namespace: string, address: string, port: number, endPort = port) =>
      policy.rejectionOf({ namespace, address, isPod: false, ports: [{ port, endPort }] })?.reason;
    assert.equal(reason('default', own, 6443), undefined);
    assert.equal(reason('tenant', own, 6443), 'AddressOfApiServer');
    assert.equal(reason('default', peer, 6443), 'AddressOfApiServer');
    assert.equal(reason('default', own, 6443, 10_250), 'ControlPort');
  });
});

it('a server may be on another port of its VIP, but not on the virtual port, a control port or in a cluster', () => {
  const on = (port: number, facts = {}) => serversOf({ rips: [vip], server: { ports: [{ port }] }, facts });
  assert.deepEqual([on(8080), on(80), on(22), on(8080, { cluster })], [`${vip}:8080`, '', '', '']);
});

it('of two directors that are DR servers, only the master balances, and only to a peer that runs', () => {
  const as = (heldVips: string[], livePeers: string[]) =>
    serversOf({
      service: { forwarding: { method: 'DR' } },
      rips: [own, peer, '10.1.0.3'],
      facts: { otherDirectors: [peer], vrrpRole: { loopbackVips: [vip], heldVips, livePeers } },
    });
  assert.equal(as([vip], [peer]), `${own}:80 ${peer}:80 10.1.0.3:80`);
  assert.equal(as([vip], []), `${own}:80 10.1.0.3:80`);
  assert.equal(as([], [peer]), `${own}:80`);
});

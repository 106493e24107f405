/** The tests that one release of the Gateway API must pass: it works as far as it has the kinds. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import {
  backendTlsPolicyType,
  gatewayType,
  httpRouteType,
  referenceGrantType,
  tcpRouteType,
  tlsRouteType,
  udpRouteType,
} from '#cluster';
import type { ResourceType } from '#kube';
import type { Environment } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { GatewayRig } from './gateway-rig.ts';

export function serveRelease(environment: Environment, definitions: readonly object[]): () => GatewayRig {
  let rig: GatewayRig;
  let team: string;
  const served = (type: ResourceType): ResourceType | undefined => {
    const found = definitions.find(({ spec }) => spec.names.kind === type.kind);
    return found && { ...type, version: found.spec.versions.find((version) => version.served).name };
  };
  before(async () => {
    rig = new GatewayRig(environment);
    team = await environment.openNamespace('team');
    await rig.service('web', ['10.8.1.1'], { namespace: team });
    await rig.service('dns', ['10.8.2.1'], { namespace: team, protocol: 'UDP' });
    const from = [tcpRouteType, udpRouteType, tlsRouteType, httpRouteType].map(({ group, kind }) => ({
      group,
      kind,
      namespace: rig.namespace,
    }));
    const to = [{ group: '', kind: 'Service' }];
    await rig.make(served(referenceGrantType), 'all', { from, to }, { namespace: team });
    await rig.open({ hasSwitches: true });
  });
  after(() => rig.close());

  for (const [protocol, type, backend, listener, spec] of [
    ['TCP', tcpRouteType, 'web'],
    ['UDP', udpRouteType, 'dns'],
    ['TLS', tlsRouteType, 'web', { tls: { mode: 'Passthrough' } }, { hostnames: ['a.example.org'] }],
    ['HTTP', httpRouteType, 'web'],
  ] as const) {
    const name = protocol.toLowerCase();
    const routeType = served(type);
    const open = () => rig.gateway(name, [{ name: 'main', port: 443, protocol, ...listener }]);
    if (routeType === undefined)
      it(`a Gateway for ${protocol} is not Programmed, and says what to install`, async () => {
        await open();
        await rig.waitForGateway(name, 'Programmed', 'False Invalid');
        const { conditions } = await rig.read(gatewayType, name);
        const { message } = conditions.find((condition) => condition.type === 'Programmed');
        assert.match(message, new RegExp(`no kind ${type.kind}. Install the Gateway API 1.[56] or later`));
      });
    else
      it(`a ${type.kind} of ${routeType.version} reaches another namespace by a ReferenceGrant`, async () => {
        await open();
        const rules = [{ backendRefs: [{ name: backend, namespace: team, port: 8080 }] }];
        await rig.make(routeType, name, { parentRefs: [{ name }], rules, ...spec });
        await rig.waitForGateway(name, 'Programmed', 'True Programmed');
        await time.until('it is accepted and resolved', async () => {
          const { parents = [] } = await rig.read(routeType, name);
          return parents[0]?.conditions.map(({ reason }) => reason).join() === 'Accepted,ResolvedRefs';
        });
        if (protocol === 'TCP' || protocol === 'UDP')
          await time.until('its pod serves', async () =>
            /10\.8\.\d\.1$/.test((await rig.backends(name)).join()),
          );
      });
  }

  const policyType = served(backendTlsPolicyType);
  if (policyType !== undefined)
    it(`a BackendTLSPolicy of ${policyType.version} gets its status`, async () => {
      const targetRefs = [{ group: '', kind: 'Service', name: 'web' }];
      const validation = { hostname: 'web.example.org', wellKnownCACertificates: 'System' };
      await rig.make(policyType, 'web', { targetRefs, validation }, { namespace: team });
      await time.until(
        'it has one',
        async () => (await rig.read(policyType, 'web', { namespace: team })).ancestors?.length === 1,
      );
    });
  return () => rig;
}

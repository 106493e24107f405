// What the conformance tests of the Gateway API for BackendTLSPolicy ask of statuses, under their names. The test is the switches.
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { backendTlsPolicyType, httpRouteType, serviceType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { GatewayRig, withGatewayApi } from './gateway-rig.ts';

interface Told {
  readonly ancestorRef: { readonly name: string };
  readonly conditions: readonly { readonly type: string; readonly status: string; readonly reason: string }[];
}

const authority = (name: string, kind = 'ConfigMap') => ({
  group: kind === 'ConfigMap' ? '' : 'x.io',
  kind,
  name,
});
const target = (name: string, sectionName?: string) => ({
  group: '',
  kind: 'Service',
  name,
  ...(sectionName === undefined ? {} : { sectionName }),
});

onEveryServer(
  'BackendTLSPolicies',
  (environment) => {
    let rig: GatewayRig;
    before(async () => {
      rig = new GatewayRig(environment);
      await rig.open({ hasSwitches: true });
      await rig.gateway('same-namespace', [{ name: 'http', port: 80, protocol: 'HTTP' }]);
      await rig.certificates({
        [`ConfigMap ${rig.namespace}/ca`]: '',
        [`ConfigMap ${rig.namespace}/malformed`]: 'its entry ca.crt holds no certificate in PEM.',
        [`ConfigMap ${rig.namespace}/nonexistent`]: 'There is no such ConfigMap.',
      });
    });
    after(() => rig.close());

    const policy = (name: string, spec: object, validation: object = {}) =>
      rig.make(backendTlsPolicyType, name, {
        validation: { hostname: 'abc.example.com', caCertificateRefs: [authority('ca')], ...validation },
        ...spec,
      });
    /** A Service and a route to it. */
    const backend = async (name: string): Promise<void> => {
      await rig.service(name, ['10.8.1.1']);
      const rules = [{ backendRefs: [{ name, port: 8080 }] }];
      await rig.httpRoute(name, [{ name: 'same-namespace' }], { hostnames: [`${name}.example.com`], rules });
    };
    /** `Accepted` and `ResolvedRefs` at the Gateway. */
    const untilTold = async (name: string, wanted: string): Promise<void> => {
      let seen = '';
      await time.until(
        `${name}: ${wanted}`,
        async () => {
          const { ancestors = [] } = (await rig.read(backendTlsPolicyType, name)) as {
            ancestors?: readonly Told[];
          };
          seen = ancestors
            .map(({ ancestorRef, conditions }) =>
              [ancestorRef.name, ...conditions.map(({ status, reason }) => `${status} ${reason}`)].join(),
            )
            .join('; ');
          return seen === wanted;
        },
        { seen: () => seen },
      );
    };

    it('a route says if the appProtocol of its backend needs a policy, or has no effect', async () => {
      const ports = [
        { name: 'sockets', port: 8443, appProtocol: 'kubernetes.io/wss' },
        { name: 'pages', port: 443, appProtocol: 'https' },
      ];
      await rig.make(serviceType, 'chat', { selector: { app: 'chat' }, ports });
      const rules = [{ backendRefs: ports.map(({ port }) => ({ name: 'chat', port })) }];
      await rig.httpRoute('chat', [{ name: 'same-namespace' }], { hostnames: ['chat.example.com'], rules });
      await rig.waitForRoute('HTTP', 'chat', 'ResolvedRefs', 'False UnsupportedProtocol');
      await policy('chat', { targetRefs: [target('chat', 'sockets')] });
      await rig.waitForRoute('HTTP', 'chat', 'ResolvedRefs', 'True ResolvedRefs');
      assert.match(
        JSON.stringify(await rig.read(httpRouteType, 'chat')),
        /appProtocol https of Service \S+ has no effect/,
      );
    });

    it('BackendTLSPolicy and BackendTLSPolicyObservedGenerationBump', async () => {
      await backend('normative');
      await policy('normative', { targetRefs: [target('normative', 'main')] });
      await untilTold('normative', 'same-namespace,True Accepted,True ResolvedRefs');
      await policy(
        'normative',
        { targetRefs: [target('normative', 'main')] },
        { hostname: 'foo.example.com' },
      );
      await time.until('it is about the new spec', async () => {
        const { metadata, status } = await rig.client.get(backendTlsPolicyType, {
          namespace: rig.namespace,
          name: 'normative',
        });
        return JSON.stringify(status).includes(`"observedGeneration":${metadata['generation']}`);
      });
    });

    it('BackendTLSPolicyInvalidCACertificateRef', async () => {
      for (const name of ['nonexistent', 'malformed']) {
        await backend(name);
        await policy(name, { targetRefs: [target(name)] }, { caCertificateRefs: [authority(name)] });
        await untilTold(name, 'same-namespace,False NoValidCACertificate,False InvalidCACertificateRef');
      }
    });

    it('BackendTLSPolicyTLSRouteTerminate', async () => {
      const modes = {
        ended: { mode: 'Terminate', certificateRefs: [{ name: 'site' }] },
        passed: { mode: 'Passthrough' },
      };
      for (const [name, tls] of Object.entries(modes))
        await rig.gateway(name, [{ name, port: 443, protocol: 'TLS', tls }]);
      await rig.service('queue', ['10.8.1.1']);
      await rig.tlsRoute('queue', [{ name: 'ended' }, { name: 'passed' }], ['queue.example.com'], {
        name: 'queue',
        port: 8080,
      });
      await policy('queue', { targetRefs: [target('queue')] });
      await untilTold('queue', 'ended,True Accepted,True ResolvedRefs');
    });

    it('BackendTLSPolicyInvalidKind', async () => {
      await backend('kind');
      await policy(
        'kind',
        { targetRefs: [target('kind')] },
        { caCertificateRefs: [authority('ca', 'InvalidKind')] },
      );
      await untilTold('kind', 'same-namespace,False NoValidCACertificate,False InvalidKind');
    });

    it('BackendTLSPolicyConflictResolution', async () => {
      await backend('conflicted');
      await policy('conflicted-1', { targetRefs: [target('conflicted')] });
      await policy('conflicted-2', { targetRefs: [target('conflicted')] });
      await policy('not-conflicted', { targetRefs: [target('conflicted', 'main')] });
      await untilTold('conflicted-1', 'same-namespace,True Accepted,True ResolvedRefs');
      await untilTold('conflicted-2', 'same-namespace,False Conflicted,True ResolvedRefs');
      await untilTold('not-conflicted', 'same-namespace,True Accepted,True ResolvedRefs');
    });

    it('one for a Service that no route uses says nothing, and one with a wrong port says so', async () => {
      await rig.service('alone', ['10.8.1.2']);
      await policy('alone', { targetRefs: [target('alone')] });
      await policy('wrong', { targetRefs: [target('normative', 'nowhere')] });
      await untilTold('wrong', 'same-namespace,False TargetNotFound,True ResolvedRefs');
      assert.deepEqual(await rig.read(backendTlsPolicyType, 'alone'), {});
    });
  },
  withGatewayApi,
);

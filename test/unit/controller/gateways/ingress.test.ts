import assert from 'node:assert/strict';
import { it } from 'node:test';
import { ingressClassType, ingressType, realServerType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { backendOf, classSpec, ingressListeners, ofNginx, ruleFor } from '../../l7/switch/ingress-objects.ts';
import { GatewayRig, withGatewayApi } from './gateway-rig.ts';

/** The in-process server loses the metadata of an object when an apply removes its last annotation. */
const noted = { annotations: { note: 'edited' } };

onEveryServer(
  'Ingresses',
  (environment) => {
    it('get the address of their Gateway while they are served, and events for their problems', async (test) => {
      const rig = new GatewayRig(environment);
      await rig.open({ hasSwitches: true, hasIngresses: true });
      test.after(() => rig.close());
      const { namespace, className: ingressClassName } = rig;
      const path = { path: '/', pathType: 'Prefix', backend: backendOf('web', { name: 'main' }) };
      const spec = {
        ingressClassName,
        tls: [{ secretName: 'shop' }],
        rules: [ruleFor('shop.example.org', path)],
      };
      const hasAddress = async (name: string, place = {}) =>
        JSON.stringify(await rig.read(ingressType, name, place)).includes('"ip":"192.0.2.');
      const untilEvent = (name: string, reason: string) =>
        time.until(`${name} has ${reason}`, async () => (await rig.events(name, 'Ingress')).includes(reason));

      await rig.make(ingressClassType, ingressClassName, classSpec(namespace, 'site'));
      await rig.make(ingressType, 'foreign', { ...spec, ingressClassName: 'other' });
      await rig.make(ingressType, 'shop', spec, { annotations: ofNginx({ 'server-snippet': 'x' }) });
      await untilEvent('shop', 'NoMatchingParent');
      await rig.gateway('site', ingressListeners);
      await rig.waitForGateway('site', 'Programmed', 'True Programmed');
      await untilEvent('shop', 'IngressClosed');
      await time.until('it has the address', () => hasAddress('shop'));

      await rig.make(ingressType, 'shop', spec, noted);
      await untilEvent('shop', 'BackendNotFound');
      await rig.certificates({ [`${namespace}/shop`]: 'It has no key.' });
      await untilEvent('shop', 'InvalidCertificateRef');
      await rig.certificates({ [`${namespace}/shop`]: '' });
      await time.until(
        'HTTPS has a certificate',
        async () => (await rig.listener('site', 'https'))['ResolvedRefs'] === 'True ResolvedRefs',
      );

      // Creation times have whole seconds.
      await rig.settled(1100);
      const other = { namespace: await environment.openNamespace('zz') };
      await rig.make(ingressType, 'rival', spec, other);
      await rig.settled(1000);
      assert.deepEqual([await hasAddress('shop'), await hasAddress('rival', other)], [true, false]);
      await rig.make(ingressType, 'shop', { ...spec, ingressClassName: 'other' }, noted);
      await time.until(
        'the host has moved',
        async () => (await hasAddress('rival', other)) && !(await hasAddress('shop')),
      );
      assert.deepEqual([await hasAddress('foreign'), await rig.events('foreign', 'Ingress')], [false, []]);

      const checksOfHttps = async () => {
        const name = 'site.gateway.tls-443.switches';
        const { healthCheck } = (await rig.client.get(realServerType, { namespace, name }))['spec'];
        return ['tcp', 'none'].filter((type) => type in healthCheck);
      };
      assert.deepEqual(await checksOfHttps(), ['tcp']);

      // Argo CD calls a Gateway healthy only if both conditions hold for every listener.
      await rig.make(ingressType, 'rival', { ...spec, tls: [] }, other);
      await time.until(
        'HTTPS is unused',
        async () => (await rig.listener('site', 'https'))['Programmed'] === 'True NoIngressWithTLS',
      );
      assert.equal((await rig.listener('site', 'https'))['ResolvedRefs'], 'True ResolvedRefs');
      assert.deepEqual(await checksOfHttps(), ['none'], 'a port that is closed on purpose is no fault');
    });
  },
  withGatewayApi,
);

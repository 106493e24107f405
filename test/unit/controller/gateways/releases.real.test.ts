/** The oldest supported release of the Gateway API, and an upgrade from it. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { tcpRouteType } from '#cluster';
import { ask } from '../../../apiserver/client.ts';
import { onRealServer } from '../../../apiserver/environment.ts';
import { definitionsOfRelease } from '../../../apiserver/gateway-definitions.ts';
import { readDefinitions } from '../../../apiserver/resource-type.ts';
import { time } from '../../lib/kube/own-time.ts';
import { serveRelease } from './release-suite.ts';

const oldest = definitionsOfRelease('1.2', 'experimental');
onRealServer(
  'Gateway API 1.2, experimental',
  (environment) => {
    const rigOf = serveRelease(environment, oldest);

    it('goes on serving when an upgrade replaces the version of a kind', async () => {
      const rig = rigOf();
      const { metadata, spec } = oldest.find((one) => one.spec.names.kind === 'TCPRoute');
      const [old] = spec.versions;
      const versions = [
        { ...old, name: 'v1' },
        { ...old, served: false, storage: false },
      ];
      const path = `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${metadata.name}`;
      const { status, body } = await ask(environment, 'PATCH', path, { spec: { versions } }, 'merge');
      assert.equal(status, 200, body.message);
      await time.until('v1 is served', async () => (await rig.get(tcpRouteType, 'tcp')) !== undefined);
      await rig.route('TCP', 'upgraded', [{ name: 'tcp' }], [{ name: 'nobody', port: 8080 }]);
      await rig.waitForRoute('TCP', 'upgraded', 'ResolvedRefs', 'False BackendNotFound');
      await rig.waitForGateway('tcp', 'Programmed', 'True Programmed');
    });
  },
  { definitions: [...readDefinitions(), ...oldest] },
);

/** Commands find the same object, on a real API server with a real controller. The tests build on each other. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, before, it } from 'node:test';
import { realServerType } from '#cluster';
import { onRealServer } from '../../apiserver/environment.ts';
import { readManifests } from '../../chart/deployment.ts';
import { grant } from '../../chart/granted.ts';
import { GatewayRig, withGatewayApi } from '../controller/gateways/gateway-rig.ts';
import { until } from '../../support/until.ts';
import { runCommand } from './run-command.ts';

onRealServer(
  'the target of a command',
  (environment) => {
    const { namespace } = environment;
    let rig: GatewayRig;
    let administrator: string;
    let tenant: string;

    function inOwnNamespace(file: string): string {
      const config = JSON.parse(readFileSync(file, 'utf8'));
      config.contexts[0].context.namespace = namespace;
      writeFileSync(`${file}-own`, JSON.stringify(config));
      return `${file}-own`;
    }
    const apply = (...objects: readonly string[]) =>
      grant(environment, readManifests(objects.join('\n---\n')));
    const rbac = 'apiVersion: rbac.authorization.k8s.io/v1';
    const run = (line: string, KUBECONFIG = administrator) => runCommand(line.split(' '), { KUBECONFIG });
    const untilBothPodsServe = () =>
      until('both pods serve', async () => {
        const { metadata, status } = await rig.client.get(realServerType, { namespace, name: 'pods' });
        return status.observedGeneration === metadata.generation && status.counts?.serving === 2;
      });

    before(async () => {
      rig = new GatewayRig(environment);
      await rig.virtualService('web', { drain: { timeoutSeconds: 600 } });
      await rig.realServer('pods', 'web');
      for (const host of [1, 2]) await rig.pod(`web-${host}`, `10.8.0.${host}`, { app: 'pods' });
      for (const name of ['pods', 'old'])
        await rig.client.create(realServerType, {
          apiVersion: 'networking.lvs-operator.io/v1alpha1',
          kind: 'RealServer',
          metadata: { namespace: 'default', name },
          spec: { virtualServiceRef: { name }, addresses: ['198.51.100.1'] },
        });
      await apply(
        `{ ${rbac}, kind: Role, metadata: { name: all, namespace: ${namespace} }, rules: [{ apiGroups: ['*'], resources: ['*'], verbs: ['*'] }] }`,
        `{ ${rbac}, kind: RoleBinding, metadata: { name: all, namespace: ${namespace} }, roleRef: { kind: Role, name: all }, subjects: [{ kind: ServiceAccount, name: tenant }] }`,
      );
      administrator = inOwnNamespace(environment.kubeconfigFile);
      tenant = inOwnNamespace(await environment.kubeconfigOf({ name: 'tenant', namespace }));
      await rig.open({ hasSwitches: true });
      await untilBothPodsServe();
    });
    after(() => rig.close());

    it('is in the namespace of the context, and else in default with a warning', async () => {
      const own = await run('drain realserver pods');
      assert.match(own.stdout, new RegExp(`^RealServer ${namespace}/pods drains`));
      assert.match(own.stderr, /^Warning: VirtualService \S+\/web has no real server left/);
      const other = await rig.client.get(realServerType, { namespace: 'default', name: 'pods' });
      assert.equal(other['spec'].state, 'Enabled');
      assert.equal((await run(`undrain RealServer ${namespace}/pods`)).code, 0);
      await untilBothPodsServe();
      for (const line of ['drain lvsrs/old', 'drain 198.51.100.1:80', 'undrain server 198.51.100.1:80']) {
        const { stdout, stderr } = await run(line);
        assert.match(stdout, /RealServer default\/old/);
        assert.match(stderr, /that of the namespace default is used/);
      }
      assert.equal((await run(`drain lvsrs/old -n ${namespace}`)).code, 1);
      assert.match((await run('drain lvsrs/old', tenant)).stderr, /LVS_KUBE_NOT_FOUND/);
    });

    it('may be written as any command prints it', async () => {
      const names = ['web', 'lvsvs/web', `VirtualService ${namespace}/web`, 'realserver/pods'];
      const lines = [
        ...names.map((name) => `weights explain ${name}`),
        ...[...names, 'pod/web-1'].map((name) => `inspect ${name}`),
      ];
      for (const line of lines)
        assert.match((await run(line, tenant)).stdout, new RegExp(`^VirtualService ${namespace}/web`), line);
    });

    it("is never ours if the command line names another project's kind", async () => {
      for (const line of [
        'inspect virtualservice.networking.istio.io/web',
        'weights explain virtualservices.networking.istio.io web',
        'drain node.longhorn.io/a',
      ])
        assert.match((await run(line)).stderr, /is a kind of another API group/, line);
    });

    it('names the service that two drains in a row leave without pods', async () => {
      assert.equal((await run('drain pod web-1', tenant)).stderr, '');
      assert.match((await run('drain pod/web-2', tenant)).stderr, /\/web has no real server left/);
    });

    it('lets a tenant wait for the drain timeout, unless the drain is ended', async () => {
      let told = '';
      const running = runCommand(
        ['drain', 'pod/web-1', '--wait'],
        { KUBECONFIG: tenant },
        (text) => (told += text),
      );
      await until('it waits', async () => {
        await rig.report();
        return told.includes('Waiting for the drain timeout');
      });
      await run('undrain pod web-1');
      const { code, stderr } = await running;
      assert.match(stderr, /Another user ended the drain/);
      assert.equal(code, 1);
    });

    it('does not pass the last pod behind the L7 switch for drained', async () => {
      await rig.service('cart', ['10.8.1.1']);
      await rig.gateway('site', [{ name: 'http', port: 80, protocol: 'HTTP' }]);
      await rig.httpRoute('cart', [{ name: 'site' }], {
        rules: [{ backendRefs: [{ name: 'cart', port: 8080 }] }],
      });
      await until('it warns', async () =>
        (await run('drain server 10.8.1.1')).stderr.includes('L7 switch still sends'),
      );
      assert.equal((await run('drain server 10.8.1.1 --wait')).code, 1);
    });

    it("doubts a Lease if the user cannot check that it is the controller's", async () => {
      await apply(
        `{ ${rbac}, kind: ClusterRole, metadata: { name: leases }, rules: [{ apiGroups: [coordination.k8s.io], resources: [leases], verbs: [list, watch] }] }`,
        `{ ${rbac}, kind: ClusterRoleBinding, metadata: { name: leases }, roleRef: { kind: ClusterRole, name: leases }, subjects: [{ kind: ServiceAccount, name: tenant, namespace: ${namespace} }] }`,
      );
      await until('it says so', async () => (await run('status', tenant)).stdout.includes("tenant's"));
      assert.doesNotMatch(
        (await run(`status --controller-namespace ${namespace}`, tenant)).stdout,
        /tenant's/,
      );
    });

    it('takes no Lease of another namespace for that of the installed controller', async () => {
      assert.doesNotMatch((await run('status')).stdout, /ControllerSilent/);
      await apply(
        `{ ${rbac}, kind: ClusterRoleBinding, metadata: { name: lvs-controller }, roleRef: { kind: ClusterRole, name: lvs-controller }, subjects: [{ kind: ServiceAccount, name: lvs-controller, namespace: balancer }] }`,
      );
      assert.match((await run('status')).stdout, /ERROR ControllerSilent[^]*namespace\s+balancer/);
    });
  },
  { ...withGatewayApi, isShared: true },
);

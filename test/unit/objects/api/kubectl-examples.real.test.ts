/** The examples for hosts without a cluster are valid objects of a cluster, too. */
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import path from 'node:path';
import { before, beforeEach, it } from 'node:test';
import { onRealServer } from '../../../apiserver/environment.ts';
import type { Kubectl, Ran } from '../../../apiserver/kubectl.ts';

const examples = globSync('*.yaml', {
  cwd: path.join(import.meta.dirname, '../../../../examples/standalone'),
}).length;

onRealServer(
  'kubectl and the examples',
  (server) => {
    let anywhere: Kubectl;
    before(() => {
      anywhere = server.kubectl();
    });
    /** kubectl in the namespace of the suite. */
    const kubectl = (args: readonly string[], input?: string): Promise<Ran> =>
      anywhere(['-n', server.namespace, ...args], input);

    async function good(...args: string[]): Promise<string> {
      const { status, stdout, stderr } = await kubectl(args);
      assert.equal(status, 0, `${args.join(' ')}: ${stderr}`);
      return stdout;
    }

    const withInput = (input: string, ...args: string[]): Promise<Ran> =>
      kubectl([...args, '-f', '-'], input);
    const yaml = (scheduler: string, extra = '') => `apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: try
spec:
  scheduler: ${scheduler}
  ports:
    - port: 80
${extra}`;

    /** Resource versions of all examples. */
    const versions = () =>
      good('get', '-f', 'examples/standalone', '-o', 'jsonpath={.items[*].metadata.resourceVersion}');

    beforeEach(async () => {
      await good('delete', 'lvsvs,lvsrs', '--all', '--wait=false');
      await good('delete', '-f', 'examples/standalone', '--ignore-not-found', '--wait=false');
    });

    it('apply of all examples creates them, and the second time changes nothing', async () => {
      const first = await good('apply', '-f', 'examples/standalone');
      assert.ok(first.split('\n').length > examples, first);
      assert.match(first, /^virtualservice\.networking\.lvs-operator\.io\/web created$/m);
      assert.doesNotMatch(first, /unchanged|configured/);
      // The default of a status is in what is read, and in the store from the first write on.
      await good('apply', '-f', 'examples/standalone');
      const before = await versions();
      // kubectl says "configured" where a list has entries with defaults, which it does not know; nothing is written.
      assert.match(await good('apply', '-f', 'examples/standalone'), /^realserver.*\/web unchanged$/m);
      assert.equal(await versions(), before);
    });

    it('apply --server-side of all examples does, too, and after a client-side apply', async () => {
      assert.match(
        await good('apply', '--server-side', '-f', 'examples/standalone'),
        /web serverside-applied/,
      );
      await good('apply', '--server-side', '-f', 'examples/standalone');
      const before = await versions();
      await good('apply', '--server-side', '-f', 'examples/standalone');
      assert.equal(await versions(), before, 'nothing was written');

      await good('delete', '-f', 'examples/standalone', '--wait=false');
      await good('apply', '-f', 'examples/standalone');
      await good('apply', '--server-side', '-f', 'examples/standalone');
      const shown = ['-o', 'jsonpath={.metadata.managedFields[*].manager}', '--show-managed-fields'];
      const managers = await good('get', 'lvsvs', 'web', ...shown);
      assert.match(managers, /\bkubectl\b/);
      assert.doesNotMatch(managers, /client-side/);
    });

    it('an unknown field is refused', async () => {
      const { status, stderr } = await withInput(yaml('rr', '  colour: red\n'), 'apply');
      assert.equal(status, 1);
      assert.match(stderr, /BadRequest.*strict decoding error: unknown field "spec\.colour"/);
    });

    it('what a rule refuses is told field by field', async () => {
      const { status, stderr } = await withInput(yaml('rr', '  onePacket: true\n'), 'apply');
      assert.equal(status, 1);
      assert.match(stderr, /is invalid: spec\.onePacket: Forbidden: works for UDP only, and port 80 is TCP/);
    });

    it('get knows short names, the category and the columns', async () => {
      await good(
        'apply',
        '-f',
        'examples/standalone/web.yaml',
        '-f',
        'examples/standalone/address-pool.yaml',
      );
      const [head, row] = (await good('get', 'lvsvs')).split('\n');
      assert.match(
        head ?? '',
        /^NAME +VIP +PORTS +SCHEDULER +FORWARDING +REAL-SERVERS +READY +AGE +CHECK +WEIGHT-POLICY +WEIGHTS$/,
      );
      assert.match(row ?? '', /^web +wlc +NAT +Unknown +\w+ *$/);
      const wide = / AGE +REASON +DIRECTORS +GROUPING +PERSISTENCE .*\n.* Pending +Together +600 *$/m;
      assert.match(await good('get', 'lvsvs', '-o', 'wide'), wide);
      const everything = await good('get', 'lvs');
      for (const kind of ['virtualservice', 'realserver', 'addresspool']) {
        assert.match(everything, new RegExp(`^${kind}\\.networking\\.lvs-operator\\.io/`, 'm'));
      }
      // Tenants may not list pools, and one kind that they may not list would make the whole command fail.
      const ofTenants = await good('get', 'lvs-tenant');
      assert.match(ofTenants, /^virtualservice/m);
      assert.doesNotMatch(ofTenants, /addresspool/);
      assert.match(await good('get', 'lvs-admin'), /ADDRESSES/);
      assert.equal((await kubectl(['get', 'lvsvs', 'absent'])).status, 1);
      const selected = await good(
        'get',
        'lvsrs',
        '--field-selector',
        'spec.virtualServiceRef.name=web',
        '-o',
        'name',
      );
      assert.equal(selected.trim(), 'realserver.networking.lvs-operator.io/web');
    });

    it('explain reads the descriptions', async () => {
      const said = await good('explain', 'virtualservice.spec.ports.port');
      assert.match(said, /FIELD: port <integer>/);
      assert.match(said, /Port that clients connect to/);
      assert.match(await good('explain', 'lvspool.spec'), /realServerCIDRs/);
    });
  },
  { isShared: true },
);

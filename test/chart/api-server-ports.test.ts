import assert from 'node:assert/strict';
import { it } from 'node:test';
import { listAt } from '../upgrade/objects-summary.ts';
import { find, render } from './render.ts';

it('the controller may reach the API server of MicroK8s, and only the ports that it needs', () => {
  const egress = listAt(find(render({}), 'NetworkPolicy', 'lvs-controller'), '.spec.egress');
  assert.deepEqual(
    egress.map((rule) => listAt(rule, '.ports').map(({ port }) => port)),
    [[443, 6443, 16443], [53, 53], [9441]],
  );
});

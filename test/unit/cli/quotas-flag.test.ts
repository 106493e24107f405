import assert from 'node:assert/strict';
import { it } from 'node:test';
import schema from '../../../charts/lvs-operator/values.schema.json' with { type: 'json' };
import { readQuotas } from '../../../src/cli/flags/quotas-flag.ts';
import { defaultQuotas, makeQuotas } from '#cluster';

const read = (quotas: string) => readQuotas({ strings: { quotas } });

it('--quotas changes only the quotas that it names', () => {
  assert.deepEqual(read('total.ports=2000'), {
    ...defaultQuotas,
    total: { ...defaultQuotas.total, ports: 2000 },
  });
});

it('the chart can set every quota', () => {
  const items = Object.entries(schema.properties.switch.properties.quotas.properties).flatMap(
    ([scope, { propertyNames }]) => propertyNames.enum.map((name) => `${scope}.${name}=7`),
  );
  assert.deepEqual(
    read(items.join()),
    makeQuotas(() => 7),
  );
});

it('--quotas rejects unknown names and wrong numbers', () => {
  assert.throws(() => read('conditions=5'), /no quota "conditions".* namespace\.conditions/);
  for (const end of ['', '=', '=0', '=-1', '=1e3', '=1=2', '=20001'])
    assert.throws(() => read(`total.ports${end}`), /total\.ports must be a whole number from 1 to 20000/);
});

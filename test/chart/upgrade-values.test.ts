import assert from 'node:assert/strict';
import { cpSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { parse } from 'yaml';
import { valueAt } from '../apiserver/objects.ts';
import { temporaryFolder } from '../unit/objects/manifests/temporary-folder.ts';
import { releases } from '../upgrade/releases.ts';
import { readRecordedSurface } from '../upgrade/surface/surface.ts';
import { readManifests } from './deployment.ts';
import { chart, find, helm, render } from './render.ts';

type Values = Record<string, unknown>;

function recordedDefaults(release: string): Values {
  const values: Values = {};
  for (const [name, facts] of Object.entries(readRecordedSurface(release))) {
    if (!name.startsWith('helm values.') || !('default' in facts)) continue;
    const keys = name.split('.').slice(1);
    const group = keys.slice(0, -1).reduce((parent, key) => (parent[key] ??= {}) as Values, values);
    group[keys.at(-1) ?? ''] = facts['default'];
  }
  return values;
}

/** `helm upgrade --reuse-values` renders the new chart with the values.yaml of the installed one. */
function renderOver(defaults: Values, values: Values) {
  using folder = temporaryFolder();
  cpSync(chart, folder.path, { recursive: true });
  writeFileSync(path.join(folder.path, 'values.yaml'), JSON.stringify(defaults));
  const { status, stdout, stderr } = helm(
    ['template', 'lvs', folder.path, '--namespace', 'lvs-system'],
    values,
  );
  assert.equal(status, 0, stderr);
  return readManifests(stdout);
}

describe('helm upgrade --reuse-values', () => {
  const values = {
    admission: { enabled: false },
    switch: { enabled: true, replicas: 3 },
    monitoring: { serviceMonitor: { enabled: true }, prometheusRule: { enabled: true } },
  };

  for (const release of releases) {
    it(`from ${release} renders what an installation with the same values renders`, () => {
      const defaults = recordedDefaults(release);
      // These defaults have changed, and the upgrade keeps the installed ones.
      const { maxConnections, maxConnectionsPerClient, resources } = (defaults['switch'] ?? {}) as Values;
      const kept = {
        ...values,
        apiServer: { ports: valueAt(defaults, '.apiServer.ports') },
        controller: { resources: valueAt(defaults, '.controller.resources') },
        director: {
          resources: valueAt(defaults, '.director.resources'),
          keepalived: { resources: valueAt(defaults, '.director.keepalived.resources') },
        },
        switch: { ...values.switch, maxConnections, maxConnectionsPerClient, resources },
      };
      assert.deepEqual(renderOver(defaults, values), render(JSON.parse(JSON.stringify(kept))));
    });
  }

  it('takes any value that the installed chart lacked from the new one', () => {
    assert.deepEqual(renderOver({}, values), render(values));
  });

  it('is prepared for in every template', () => {
    const unprepared = globSync('templates/[!_]*', { cwd: chart }).filter(
      (file) =>
        !readFileSync(path.join(chart, file), 'utf8').startsWith(
          '{{- include "lvs-operator.addNewValues" . -}}',
        ),
    );
    assert.deepEqual(unprepared, []);
  });

  it('leaves it possible to remove a default with null', () => {
    const director = find(render({ director: { resources: { limits: null } } }), 'DaemonSet', 'lvs-director');
    assert.doesNotMatch(JSON.stringify(director), /"limits":\{"memory":"1Gi"/);
    assert.match(JSON.stringify(find(render(), 'DaemonSet', 'lvs-director')), /"limits":\{"memory":"1Gi"/);
  });
});

describe('alerts in the values', () => {
  const rendered = (settings: Values) => {
    const objects = render({ monitoring: { prometheusRule: { enabled: true, ...settings } } });
    const spec = find(objects, 'PrometheusRule', 'lvs-operator')['spec'];
    return (spec as { groups: { rules: { alert: string; expr: string }[] | null }[] }).groups[0]?.rules ?? [];
  };
  const ofOtherWriters = (settings: Values) =>
    rendered(settings).flatMap(({ alert, expr }) => (expr.includes('ConflictingWriter') ? [alert] : []));

  it('a renamed alert fires under both names, unless the old ones are switched off', () => {
    assert.deepEqual(ofOtherWriters({}), ['LvsConflictingWriter', 'LvsForeignHands']);
    assert.deepEqual(ofOtherWriters({ deprecatedNames: false }), ['LvsConflictingWriter']);
  });

  for (const name of ['LvsForeignHands', 'LvsConflictingWriter']) {
    it(`disabling ${name} removes both`, () => assert.deepEqual(ofOtherWriters({ disabled: [name] }), []));
  }

  it('every alert can be disabled', () => {
    const alerts = parse(readFileSync(path.join(chart, 'files/alerts.yaml'), 'utf8')) as { alert: string }[];
    assert.ok(alerts.some(({ alert }) => alert === 'LvsPoolUsage95'));
    assert.deepEqual(rendered({ disabled: alerts.map(({ alert }) => alert) }), []);
  });
});

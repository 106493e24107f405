/** What the manual tells its readers to type exists in the product. The other tests of this folder run it. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parse } from 'yaml';
import { apiVersion, parseDirectorConfiguration, parseResource } from '#api';
import { parseCommandLine } from '../../src/cli/command.ts';
import { loadCommands } from '../../src/cli/commands.ts';
import { parseService } from '#cluster';
import { translateService } from '../../src/controller/services/service-objects.ts';
import type { KubeObject } from '#kube';
import { metricGroups } from '#metrics';
import { valueAt } from '../apiserver/objects.ts';
import { blocksOf, commandsOf, isShell, manualPages, objectsOf, readPage, type Block } from './pages.ts';

const values = parse(readPage('charts/lvs-operator/values.yaml')) as Record<string, unknown>;
const alerts = parse(readPage('charts/lvs-operator/files/alerts.yaml')) as { alert: string }[];
const metrics = metricGroups.flatMap((group) => Object.keys(group.metrics));

/** The schemas of these are not ours. The API server and the controller see the first in pages.real.test.ts. */
const foreignGroups = /^(?:gateway\.networking\.k8s\.io|frrk8s\.metallb\.io|rbac\.authorization\.k8s\.io)\//;
const commands = await loadCommands();

function checkCommand(line: string): void {
  const [name, ...words] = [...line.matchAll(/"([^"]*)"|(\S+)/g)].map(
    ([, quoted, word]) => quoted ?? word ?? '',
  );
  const command = commands.find((each) => each.name === name);
  assert.ok(command, `there is no command "lvs-operator ${line}"`);
  parseCommandLine(command, words);
}

function checkObject(object: KubeObject): void {
  if (object.kind === 'Service') {
    assert.equal(translateService({ ...parseService(object), namespace: 'default' }).kind, 'served');
  } else if (!['Pod', 'Deployment'].includes(object.kind) && !foreignGroups.test(object.apiVersion)) {
    const parsed = (object.kind === 'DirectorConfiguration' ? parseDirectorConfiguration : parseResource)(
      object,
    );
    assert.ok(parsed.ok, JSON.stringify(parsed));
  }
}

function checkYaml(block: Block): void {
  if (block.label === 'kustomization.yaml') return;
  for (const object of objectsOf(block)) {
    if (block.label !== 'values.yaml') checkObject(object);
    else {
      // Helm checks the rest, but passes these fields to the director unseen.
      const fields = valueAt(object, '.director.configuration') as object | undefined;
      checkObject({ apiVersion, kind: 'DirectorConfiguration', ...fields } as KubeObject);
    }
  }
}

/** Checks a code span if it looks like a command, an alert, a metric or a chart value. */
function checkName(span: string): void {
  if (span.startsWith('lvs-operator ')) checkCommand(span.slice('lvs-operator '.length));
  if (/^Lvs\w+$/.test(span))
    assert.ok(
      alerts.some(({ alert }) => alert === span),
      `there is no alert ${span}`,
    );
  if (/^lvs_\w+$/.test(span)) assert.ok(metrics.includes(span), `there is no metric ${span}`);
  const [, value, section = ''] = /^((\w+)(?:\.\w+)+)(?:=.*)?$/.exec(span) ?? [];
  if (section in values)
    assert.notEqual(valueAt(values, `.${value}`), undefined, `there is no value ${value}`);
}

for (const page of manualPages) {
  describe(page, () => {
    const blocks = blocksOf(page);

    it('shows YAML that the product accepts', () => {
      assert.deepEqual(
        blocks
          .map(({ language }) => language)
          .filter((language) => !/^(?:sh|yaml|text|mermaid|)$/.test(language)),
        [],
      );
      blocks.filter(({ language }) => language === 'yaml').forEach(checkYaml);
    });

    it('shows commands and flags that exist', () => {
      for (const line of blocks.filter(isShell).flatMap(commandsOf)) {
        const [, own] = /(?:^|-- )lvs-operator (.*?)(?: &)?$/.exec(line) ?? [];
        if (own !== undefined) checkCommand(own);
      }
    });

    // The upgrade pages name what is gone, too.
    if (page.startsWith('docs/upgrade')) return;
    it('names commands, alerts, metrics and chart values that exist', () => {
      const prose = readPage(page).replaceAll(/```[^]*?```/g, '');
      for (const [, span = ''] of prose.matchAll(/`([^`]+)`/g)) checkName(span.replaceAll(/\s+/g, ' '));
    });
  });
}

it('the README and the tutorial show the objects that they apply', () => {
  for (const page of ['README.md', 'docs/tutorials/cluster.md']) {
    const shown = blocksOf(page).find(({ language }) => language === 'yaml');
    assert.equal(
      shown?.text.replaceAll(/(?<=\S) +#/g, ' #'),
      readPage('examples/quick-start/web.yaml'),
      page,
    );
  }
});

it("the quick start's pods have a readiness probe on the path of the health check", () => {
  const [service] = objectsOf({ text: readPage('examples/quick-start/web.yaml') } as Block);
  const [container] = parse(readPage('examples/quick-start/nginx.yaml')).spec.template.spec.containers;
  assert.deepEqual(container.readinessProbe.httpGet, {
    path: valueAt(service, '.spec.healthCheck.http.path'),
    port: valueAt(service, '.spec.ports[0].port'),
  });
});

it('mistakes in a page are found', () => {
  for (const span of [
    'lvs-operator stat',
    'lvs-operator status --jason',
    'LvsNone',
    'lvs_none',
    'switch.enable=true',
  ])
    assert.throws(() => checkName(span), Error, span);
  const yaml = (text: string, label?: string) => () =>
    checkYaml({ heading: '', language: 'yaml', label, text });
  assert.throws(
    yaml(`{ apiVersion: ${apiVersion}, kind: AddressPool, metadata: { name: a }, spec: { x: 1 } }`),
  );
  assert.throws(yaml('director: { configuration: { uplink: [] } }', 'values.yaml'));
});

/** Istio, MetalLB, Calico and others have kinds of the same names, and kubectl silently takes the first that it finds. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { it } from 'node:test';
import { kindDescriptions } from '../../src/objects/api/kinds.ts';

const cwd = path.resolve(import.meta.dirname, '../..');
const ambiguous = new Set([
  ...kindDescriptions.flatMap(({ singular, plural }) => [singular, plural]),
  ...['gateway', 'httproute', 'grpcroute', 'tlsroute', 'tcproute', 'udproute'].flatMap((kind) => [
    kind,
    `${kind}s`,
  ]),
  'vs',
  'gw',
]);
const commandLine =
  /\bkubectl(?:\s+-\S+(?:\s+[^\s-]\S*)?)*?\s+(?:get|describe|delete|patch|edit|wait|label|annotate|explain|events|auth can-i)\s+((?:\\\n|[^`"\n#|;&]|"[^"\s]*")*)/g;

function findAmbiguous(text: string): string[] {
  return [...text.matchAll(commandLine)].flatMap(([, rest = '']) =>
    rest
      .toLowerCase()
      .split(/[\s,]+/)
      .map((word) => word.replace(/(?:\/|\.spec|\.status).*|[.'\\]+$/, ''))
      .filter((word) => ambiguous.has(word) && !rest.includes('--api-version')),
  );
}

it('finds a resource name without its group', () => {
  const lines = [
    'kubectl -n shop get -o yaml lvsrs,virtualservices',
    'kubectl wait --for=condition=Programmed \\\n gateway/site',
    'See `kubectl\nexplain BGPPeer.spec` for the director.',
    'kubectl get gtw,gateways.gateway.networking.k8s.io # gateways',
    'kubectl lvs inspect gateway/site',
  ];
  assert.deepEqual(lines.flatMap(findAmbiguous), ['virtualservices', 'gateway', 'bgppeer']);
});

it('no page, message or hook gives kubectl a resource name that another project may have', () => {
  const files = globSync(
    ['*.md', '{docs,src,charts,deploy,examples,packaging,demo}/**/*.{md,ts,yaml,txt,tpl,json,sh}'],
    { cwd },
  );
  const found = files.flatMap((file) =>
    findAmbiguous(readFileSync(path.join(cwd, file), 'utf8')).map((name) => `${file}: ${name}`),
  );
  assert.deepEqual(
    found,
    [],
    `Write a short name such as lvsvs or gtw, or add the API group:\n${found.join('\n')}`,
  );
});

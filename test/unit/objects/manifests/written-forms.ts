/** Files as people and programs write them, with our verdict. `kubectl.real.test.ts` gives them to kubectl too. */
import { stringify } from 'yaml';

export interface WrittenForm {
  readonly what: string;
  readonly content: string | Uint8Array;
  /** The number of objects that we read. */
  readonly objects: number;
  /** Our only error, warning or note. */
  readonly says?: RegExp | undefined;
  /**
   * `same`: it gives the same objects of our kinds. `refuses`: it fails. `differs`: it gives other objects, and we
   * say so.
   */
  readonly kubectl: 'same' | 'refuses' | 'differs';
}

const apiVersion = 'networking.lvs-operator.io/v1alpha1';
const head = (kind: string, name = 'web') =>
  `apiVersion: ${apiVersion}\nkind: ${kind}\nmetadata:\n  name: ${name}\n`;
const service = (spec = '', metadata = '') =>
  `${head('VirtualService')}${metadata}spec:\n  ports:\n    - port: 80\n${spec}`;
const server = (spec = '') =>
  `${head('RealServer')}spec:\n  virtualServiceRef: { name: web }\n  addresses: [198.51.100.11]\n${spec}`;
const two = `${service('', '  annotations: { note: "grüße 😀" }\n')}---\n${server()}`;
const object = (name: string) => ({
  apiVersion,
  kind: 'VirtualService',
  metadata: { name },
  spec: { ports: [{ port: 80 }] },
});
const list = (items: unknown) => ({
  apiVersion: 'v1',
  items,
  kind: 'List',
  metadata: { resourceVersion: '' },
});
const json = (value: unknown) => `${JSON.stringify(value, undefined, 4)}\n`;
/** Together they are long enough to be split. */
const bulky = ['a', 'b', 'c'].map((name) => ({
  ...object(name),
  metadata: { name, annotations: { note: '- "}]\n'.repeat(15_000) } },
}));
const drain = (index: number) => (index === 0 ? '&d { timeoutSeconds: 60 }' : '*d');
const sharing = Array.from(
  { length: 120 },
  (_, index) => `    - { name: p${index}, port: ${index + 1}, protocol: ${index === 0 ? '&p UDP' : '*p'} }\n`,
);

type Content = WrittenForm['content'];
const same = (what: string, content: Content, objects = 1, says?: RegExp): WrittenForm => ({
  what,
  content,
  objects,
  says,
  kubectl: 'same',
});
const refused = (what: string, content: Content, says: RegExp): WrittenForm => ({
  what,
  content,
  objects: 0,
  says,
  kubectl: 'refuses',
});
const tolerated = (what: string, content: Content, says?: RegExp): WrittenForm => ({
  what,
  content,
  objects: 1,
  says,
  kubectl: 'refuses',
});
const differing = (what: string, content: Content, says: RegExp, objects = 1): WrittenForm => ({
  what,
  content,
  objects,
  says,
  kubectl: 'differs',
});

export const writtenForms: readonly WrittenForm[] = [
  // Encodings and line ends
  same('UTF-8 with a byte order mark', `\ufeff${two}`, 2),
  same('UTF-16 of PowerShell', Buffer.from(`\ufeff${two.replaceAll('\n', '\r\n')}`, 'utf16le'), 2),
  same('UTF-16, big-endian', Buffer.from(`\ufeff${two}`, 'utf16le').swap16(), 2),
  same('JSON in UTF-16', Buffer.from(`\ufeff${json(object('a'))}`, 'utf16le')),
  same('byte order marks that cat leaves inside', `\ufeff${service()}---\n\ufeff${server()}`, 2),
  same('CR LF', two.replaceAll('\n', '\r\n'), 2),
  same('CR alone', service().replaceAll('\n', '\r')),
  same('no line end at the end, and blanks at the ends', two.trimEnd().replaceAll('\n', '  \n'), 2),
  tolerated('UTF-16 without a byte order mark', Buffer.from(service(), 'utf16le')),
  tolerated('the Ctrl-Z of copy', `${service()}\x1a`),
  refused('a zero byte', `${service()}\0`, /zero byte/),
  same('a comment in Latin-1', Buffer.from(`# für Müller\n${service()}`, 'latin1')),
  same(
    'a value in Latin-1',
    Buffer.from(service('', '  annotations: { note: für }\n'), 'latin1'),
    1,
    /warning: .*save the file as UTF-8/,
  ),
  refused(
    'UTF-16 that PowerShell appends to UTF-8',
    Buffer.concat([Buffer.from(service()), Buffer.from(`---\r\n${server()}`, 'utf16le')]),
    /continues in UTF-16/,
  ),
  // Documents
  same('what Helm writes', `---\n# Source: a/empty.yaml\n---\n\n---\n# Source: a/web.yaml\n${two}---\n`, 2),
  same('end marks and comments on separators', `${service()}...\n--- # server\n${server()}---#end\n`, 2),
  same('null as a document', `null\n---\n${service()}---\n~\n`),
  same('what jq writes', json(object('a')) + json(object('b')), 2),
  same(
    'what jq -c and cat write',
    `${JSON.stringify(object('a'))}${JSON.stringify(object('b'))}\nnull\n${JSON.stringify(object('c'))}`,
    3,
  ),
  same('JSON, then YAML', `${json(object('a'))}---\n${server()}`, 2),
  same(
    'JSON with tabs and escapes',
    JSON.stringify(object('a'), undefined, '\t').replace('/', '\\/').replace('"a"', '"\\u0061"'),
  ),
  refused('a JSON array', json([object('a')]), /not a list of 1; write several objects one after another/),
  refused('a template', service('  scheduler: {{ .Values.scheduler }}\n'), /render it first/),
  differing('cat without ---', service() + server(), /apiVersion is written twice; put a line ---/, 0),
  refused(
    'a template with a condition',
    `{{- if .Values.web }}\n${service()}{{- end }}\n`,
    /render it first/,
  ),
  refused('the values of a chart', 'replicas: 2\n', /this is no Kubernetes object/),
  refused('a Chart.yaml', 'apiVersion: v2\nname: web\n', /this is no Kubernetes object/),
  refused(
    'cat after a file without a last newline',
    `${server().trimEnd()}---\n${service()}`,
    /--- must begin a line/,
  ),
  refused('what jq -C writes', '\x1b[1;39m{\n  \x1b[0m\x1b[34;1m"kind"\x1b[0m: "List"\n}\n', /color codes/),
  refused(
    'a merge conflict',
    server(`${'<'.repeat(7)} HEAD\n  weight: 1\n${'='.repeat(7)}\n  weight: 2\n${'>'.repeat(7)} main\n`),
    /merge conflict/,
  ),
  // Lists
  same('a List', stringify(list([object('a'), object('b')])), 2),
  tolerated('a List without items', `${stringify(list(null))}---\n${service()}`),
  same(
    'a list of one kind',
    json({
      apiVersion,
      kind: 'VirtualServiceList',
      items: [{ ...object('a'), apiVersion: undefined, kind: undefined }],
    }),
  ),
  same('a long List', stringify(list(bulky), { indentSeq: false }), 3),
  same('a long List in JSON', json(list(bulky)), 3),
  // Keys without a value, and metadata
  same(
    'keys without a value',
    service(
      '  sourceRanges:\n  persistence: ~\n  scheduler: null\n  drain:\n    timeoutSeconds:\nstatus:\n',
      '  labels:\n  namespace:\n',
    ),
  ),
  same('a label without a value', service('', '  labels:\n    tier:\n  annotations:\n    note:\n')),
  same('an empty namespace', service('', '  namespace: ""\n')),
  same(
    'a namespace on a pool',
    `${head('AddressPool')}  namespace: shop\nspec:\n  addresses: [192.0.2.0/24]\n  namespaces: [shop]\n`,
  ),
  same(
    'an exported object',
    service('', '  generateName: web-\n  creationTimestamp: null\n  generation: 3\n  finalizers: []\n'),
  ),
  same(
    '200 annotations',
    service(
      '',
      `  annotations:\n${Array.from({ length: 200 }, (_, index) => `    a${index}: x\n`).join('')}`,
    ),
  ),
  refused(
    'a required key without a value',
    `${head('VirtualService')}spec:\n  ports:\n`,
    /spec.ports is required/,
  ),
  same('an unknown key without a value', service('  schedular:\n')),
  refused(
    'a list entry without a value',
    service('  sourceRanges:\n    -\n'),
    /sourceRanges\[0\] must be .* not empty/,
  ),
  refused(
    'a number for text',
    service('  healthCheck: { http: { statuses: [200] } }\n'),
    /not 200 \(put it in quotes: "200"\)/,
  ),
  refused('text for a number', server('  weight: "5"\n'), /remove the quotes/),
  // YAML 1.1
  same('yes for true', service('  onePacket: yes\n').replace('port: 80', '{ port: 53, protocol: UDP }')),
  same('Off for false', service('  onePacket: Off\n')),
  same('1_000', server('  weight: 1_000\n')),
  ...['0x10', '0X10', '0b11', '0o17', '1e2', '+5', '5.0', '08', '007', '!!int "5"'].map((weight) =>
    same(`weight: ${weight}`, server(`  weight: ${weight}\n`)),
  ),
  same(
    'a date and a time as text',
    service('', '  annotations: { day: 2026-01-31, time: 12:30:00, port: !!str 80 }\n'),
  ),
  differing(
    'an octal number',
    server('  weight: 010\n'),
    /010 is 10 here, but the octal number 8 for kubectl/,
  ),
  differing('on as a key', service('', '  labels: { on: duty }\n'), /on is text here, but true for kubectl/),
  tolerated(
    'no as text',
    service('', '  labels: { country: no }\n'),
    /no is text here, but false for kubectl/,
  ),
  refused('yes in quotes', service('  onePacket: "yes"\n'), /must be true or false/),
  // Syntax
  same('a duplicate key', server('  weight: 1\n  weight: 2\n'), 1, /the key weight is written twice/),
  same(
    'a duplicate key in JSON',
    json(object('a')).replace('"port": 80', '"port": 81, "port": 80'),
    1,
    /written twice/,
  ),
  same('an unknown tag', service('  scheduler: !secret rr\n'), 1, /the tag !secret means nothing/),
  same('brackets without indentation', service('  sourceRanges: [\n  192.0.2.0/24,\n198.51.100.0/24,\n]\n')),
  same('quotes without indentation', service('', '  annotations:\n    note: "one\n  two"\n')),
  same('a comment without a blank before it', service('  scheduler: "rr"# fair\n')),
  same('tabs after keys', service('  scheduler:\trr\t# fair\n')),
  same('an anchor that is used often', `${head('VirtualService')}spec:\n  ports:\n${sharing.join('')}`),
  same(
    'an anchor across the items of a List',
    `apiVersion: v1\nkind: List\nitems:\n${[0, 1].map((index) => `- ${JSON.stringify(object(`w${index}`)).slice(0, -2)}, drain: ${drain(index)} } }\n`).join('')}`,
    2,
  ),
  same(
    'merge keys',
    service().replace(
      'port: 80',
      '&a { name: a, port: 80, protocol: UDP }\n    - { <<: [*a, { protocol: TCP }], name: b, port: 81 }',
    ),
  ),
  differing('a merge key after the key', server('  weight: 1\n  <<: { weight: 2 }\n'), /write << first/),
  refused('an alias to another document', service('  scheduler: *s\n'), /the alias \*s has no anchor/),
  refused('a tab as indentation', service('\tscheduler: rr\n'), /a tab is used as indentation/),
  // What kustomize writes beside our objects
  same(
    'a ServiceAccount',
    `apiVersion: v1\nkind: ServiceAccount\nmetadata: { name: web }\n---\n${service()}`,
    1,
    /note: ServiceAccount web \(v1\) is skipped/,
  ),
  same(
    'settings of an application',
    `apiVersion: v1\nkind: ConfigMap\nmetadata: { name: web }\ndata: { a: b }\n---\n${service()}`,
    1,
    /note: .*only ConfigMaps with ca.crt/,
  ),
  same(
    'a password',
    `apiVersion: v1\nkind: Secret\nmetadata: { name: web }\nstringData: { a: b }\n---\n${service()}`,
    1,
    /note: .*only TLS Secrets/,
  ),
  refused(
    'a typo in our group',
    service().replace('networking.', 'netwroking.'),
    /write apiVersion: networking/,
  ),
];

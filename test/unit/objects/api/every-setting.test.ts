/** No setting is accepted and ignored. It waits for the compiler, so it runs alone in its process. */
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { describe, it } from 'node:test';
import * as z from 'zod';
import { directorConfigurationSchema } from '../../../../src/objects/api/director/director-configuration.ts';
import { fieldOfFilter, httpRuleSchema } from '../../../../src/objects/api/http-route/http-route.ts';
import { apiGroup, defaultFailover } from '#api';
import { groupAddresses } from '../../../../src/redundancy/failover/keepalived/address-groups.ts';
import { findAdoptable } from '../../../../src/kernel/host-network/adoption.ts';
import { groupResources } from '#manifests';
import { findScriptProblem } from '#runtime';
import { formatConfiguration } from '../../../../src/l7/switch/configuration/configuration.ts';
import { listEntries } from '../../../../src/l7/switch/configuration/route-map.ts';
import { translateFolder } from '#switch';
import { haproxySettings } from '../../golden/configurations.ts';
import { addressPool, realServer, web } from '../../balancing/plan/world.ts';
import { projectRoot } from '../../../source/source-text.ts';
import { toParsed } from '../../../support/parsed.ts';
import { findUnread } from './property-reads.ts';

/** Lists the paths of all values in a schema, such as `hooks.0.port`. */
function listSettings(schema: z.ZodType): readonly string[] {
  const list = ({ properties, items, oneOf }, path: readonly string[]): string[] => {
    if (oneOf !== undefined) return oneOf.flatMap((one) => list(one, path));
    if ((items?.properties ?? items?.oneOf) !== undefined) return list(items, [...path, '0']);
    if (properties === undefined) return [path.join('.')];
    return Object.entries(properties).flatMap(([name, one]) => list(one, [...path, name]));
  };
  return [...new Set(list(z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }), []))];
}

describe('in a DirectorConfiguration', () => {
  const vip = '192.0.2.10';
  const host = ['192.0.2.1', vip].map((ip, index) => ({
    ip,
    prefixLength: index === 0 ? 24 : 32,
    device: 'eth0',
    family: 'IPv4',
    protocol: 0,
  }));
  const adopt = (more: object) => findAdoptable(host, more);
  const elect = (more: object) =>
    groupAddresses([], [], {
      ...defaultFailover(),
      priority: 100,
      instances: [{ virtualRouterId: 5, addresses: [vip], ...more }],
    })(vip);
  const launch = (more: object) =>
    findScriptProblem({ name: 'check', command: ['no-such-program'], user: '0', ...more });
  /** These are read through another type, where the compiler loses track of them. */
  const effects = {
    'failover.adoptAddresses': [adopt, { adoptAddresses: [vip] }],
    'failover.instances.0.priority': [elect, { priority: 150 }],
    'failover.instances.0.preempt': [elect, { preempt: false }],
    'scripts.0.command': [launch, { command: ['nor-this-one'] }],
    'scripts.0.user': [launch, { user: 'no-such-user' }],
    'scripts.0.group': [launch, { group: 'no-such-group' }],
  } as const;
  for (const [path, [effectOf, setting]] of Object.entries(effects))
    it(`${path} has an effect`, () => assert.notDeepEqual(effectOf(setting), effectOf({})));

  it('every other setting is read by the running director', () => {
    // To validate a setting, or to warn of it, is not to apply it.
    const readers = globSync('src/{redundancy/failover,balancing/load-sources,director}/**/*.ts', {
      cwd: projectRoot,
    }).filter((file) => !/\/(?:validate|setting-warnings|settings-watch|settings-digest)\.ts$/.test(file));
    const paths = listSettings(directorConfigurationSchema).filter(
      (path) => path !== 'apiVersion' && path !== 'kind',
    );
    const type = {
      file: 'src/objects/api/director/director-configuration.ts',
      name: 'DirectorConfiguration',
    };
    assert.deepEqual(findUnread(type, paths, readers), Object.keys(effects));
  });
});

describe('in an HTTPRoute rule', () => {
  const ports = [80, 81].map((port) => ({ name: `p${port}`, port }));
  const servers = ['a', 'b'].map((name, index) =>
    realServer(name, '', [`10.0.1.${index + 1}`], { virtualServiceRef: undefined, ports }),
  );
  const others = [addressPool('public'), web, realServer('switch', 'web', ['10.0.0.2']), ...servers];

  function formatFiles(rule: object): string {
    const route = toParsed({
      apiVersion: 'gateway.networking.k8s.io/v1',
      kind: 'HTTPRoute',
      metadata: { name: 'shop' },
      spec: { parentRefs: [{ group: apiGroup, kind: 'VirtualService', name: 'web' }], rules: [rule] },
    });
    const resources = groupResources([route, ...others].map((resource) => ({ resource })));
    const { configuration, rows } = translateFolder({
      ...resources,
      ownAddresses: ['10.0.0.2'],
      allocations: [],
    });
    return [formatConfiguration(configuration, haproxySettings, 'test'), ...listEntries(rows)].join('\n');
  }

  /** Two values for each setting, by the end of its path. The first entry that fits applies. */
  const samples = Object.entries({
    'path.value': ['/a', '/b'],
    type: ['Exact', 'RegularExpression'],
    'name|value|hostname': ['a', 'b'],
    namespace: ['default', 'other'],
    method: ['GET', 'PUT'],
    'remove|allowMethods|\\w+Headers': [['GET'], ['PUT']],
    scheme: ['http', 'https'],
    'path|replaceFullPath|replacePrefixMatch': ['/a', '/b'],
    port: [80, 81],
    statusCode: [301, 302],
    allowOrigins: [['https://a.example'], ['https://b.example']],
    allowCredentials: [false, true],
    'maxAge|weight|attempts': [1, 2],
    'request|backendRequest': ['3s', '4s'],
    codes: [[500], [503]],
  });

  /** What an object needs besides the setting. @param field the next step on the path */
  function surround(owner: string, field: string): object {
    if (owner.endsWith('filters.0'))
      return { type: Object.keys(fieldOfFilter).find((type) => fieldOfFilter[type] === field) };
    if (field.startsWith('replace')) return { type: field.replace('r', 'R') };
    if (/(?:headers|queryParams|set|add)\.0$/.test(owner)) return { name: 'x', value: 'y' };
    if (owner.endsWith('cors')) return { allowOrigins: ['https://a.example'] };
    if (owner.endsWith('externalAuth')) return { protocol: 'HTTP', backendRef: { name: 'a', port: 80 } };
    return field === '0' ? [] : {};
  }

  function ruleWith(path: string, value: unknown): object {
    const backendRefs = path.includes('requestRedirect')
      ? []
      : ['a', 'b'].map((name) => ({ name, port: 80 }));
    const rule = { backendRefs };
    const steps = path.split('.');
    let owner = rule;
    for (const [index, step] of steps.slice(0, -1).entries())
      owner = owner[step] ??= surround(steps.slice(0, index + 1).join('.'), steps[index + 1]);
    owner[steps.at(-1)] = value;
    return rule;
  }

  const exempt = [
    // The name of a rule only labels it.
    /^name$/,
    // The schema allows only one meaning.
    /\.(?:protocol|maxSize|backoff)$/,
    // These say which other field is set.
    /(?:filters\.0|(?:requestRedirect|urlRewrite)\.path)\.type$/,
    // In files, a Service is the RealServer of that name.
    /backendRef\.(?:group|kind)$/,
    // The parser rejects it.
    /^backendRefs.*requestRedirect/,
  ];
  for (const path of listSettings(httpRuleSchema).filter(
    (one) => !exempt.some((pattern) => pattern.test(one)),
  ))
    it(`${path} changes the files of HAProxy`, () => {
      const [, values] = samples.find(([end]) => new RegExp(`\\b(?:${end})$`).test(path)) ?? [];
      assert.ok(values, 'Add two values to the samples here, and apply the setting in src/l7/switch.');
      const [first, second] = values.map((value) => formatFiles(ruleWith(path, value)));
      assert.notEqual(first, second, 'The setting is accepted and ignored.');
    });

  it('negative control: a setting without an effect changes nothing', () => {
    assert.equal(formatFiles(ruleWith('retry.backoff', '0s')), formatFiles(ruleWith('retry.backoff', '0ms')));
  });
});

import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { describe, it } from 'node:test';
import packageJson from '../package.json' with { type: 'json' };
import { entrances, findArchitectureViolations } from './source/architecture.ts';
import { findModuleState } from './source/module-state.ts';
import { entryNameOf, locate } from './source/parts.ts';
import { findImports, parseSource, readSources } from './source/source-text.ts';
import { findImportCircles, findSubFolderViolations } from './source/sub-folders.ts';

describe('architecture', () => {
  const sources = readSources('src');

  it('every import in src keeps the rules of the house', () => {
    assert.deepEqual(findArchitectureViolations(sources), []);
  });

  it('the sub-folders of every folder keep their order, and no files import each other in a circle', () => {
    assert.deepEqual(findSubFolderViolations(sources), []);
  });

  it('package.json names each entry file, and no other file', () => {
    const names = sources.map(({ file }) => [entryNameOf(file), `./${file}`]);
    assert.deepEqual(packageJson.imports, Object.fromEntries(names.filter(([name]) => name !== undefined)));
  });

  it('the unit tests mirror src', () => {
    const files = globSync('unit/!(contract|fuzz|golden)/**/*.ts', { cwd: import.meta.dirname });
    assert.ok(files.length > 20);
    assert.deepEqual(
      files.filter((file) => locate(file).rank === undefined),
      [],
    );
  });

  it('plan has no module-level state', () => {
    assert.deepEqual(
      sources.filter(({ file }) => file.startsWith('src/balancing/plan/')).flatMap(findModuleState),
      [],
    );
  });

  it('no tools import each other in a circle', () => {
    assert.deepEqual(findImportCircles(readSources('tools')), []);
  });

  it('there are imports to judge, type-only ones among them', () => {
    const imports = sources.flatMap(findImports);
    assert.ok(imports.length > 20);
    assert.ok(imports.some((found) => found.isTypeOnly));
  });

  it('the dependencies of package.json are the packages that src may import', () => {
    assert.deepEqual(Object.keys(packageJson.dependencies).toSorted(), Object.keys(entrances).toSorted());
  });
});

describe('the rules catch', () => {
  const entries = {
    'src/lib/base/index.ts': '',
    'src/kernel/netlink/index.ts': '',
    'src/kernel/netlink/libc.ts': '',
    'src/kernel/ipvs/index.ts': '',
    'src/kernel/ipvs/pure.ts': '',
    'src/kernel/ipvs/client.ts': '',
    'src/kernel/host-network/index.ts': '',
    'src/balancing/plan/index.ts': '',
    'src/l7/gateway/index.ts': '',
    'src/objects/api/index.ts': '',
  };
  const table: [scenario: string, file: string, text: string, violation: RegExp | undefined][] = [
    ['an import downhill is fine', 'src/balancing/plan/a.ts', "import { a } from '#base';", undefined],
    [
      'an import uphill',
      'src/kernel/ipvs/a.ts',
      "import { a } from '#plan';",
      /part kernel must not know balancing/,
    ],
    [
      'a type import uphill',
      'src/kernel/ipvs/a.ts',
      "import type { A } from '#plan';",
      /part kernel must not know balancing/,
    ],
    [
      'neighbours of one rank',
      'src/kernel/host-network/a.ts',
      "export { a } from '#ipvs/pure';",
      /must not know ipvs/,
    ],
    [
      'a way in beside the entry file',
      'src/director/a.ts',
      "import { a } from '../kernel/ipvs/client.ts';",
      /through client.ts/,
    ],
    [
      'a later part, although its folder has a lower rank',
      'src/lib/http-server/a.ts',
      "import { a } from '#api';",
      /part lib must not know objects/,
    ],
    ['L7 in the director', 'src/director/a.ts', "import { a } from '#gateway';", /may know l7/],
    ['L7 in the controller', 'src/controller/stores/a.ts', "import { a } from '#gateway';", /may know l7/],
    [
      'L7 in its gateways is fine',
      'src/controller/gateways/a.ts',
      "import { a } from '#gateway';",
      undefined,
    ],
    [
      'an entry file by its path',
      'src/director/a.ts',
      "import { a } from '../lib/base/index.ts';",
      /write #base/,
    ],
    ['a folder in the wrong part', 'src/lib/plan/a.ts', '', /has no rank/],
    ['a folder without a rank', 'src/helpers/a.ts', "import { a } from '#base';", /has no rank/],
    ['a file that is not there', 'src/kernel/ipvs/a.ts', "import { a } from './missing.ts';", /is no file/],
    [
      'an import without its ending',
      'src/director/a.ts',
      "import { a } from '../kernel/ipvs/index';",
      /is no file/,
    ],
    [
      'a folder that uses its own entry file',
      'src/kernel/ipvs/a.ts',
      "import { a } from './index.ts';",
      /its own folder/,
    ],
    ['koffi outside of libc.ts', 'src/kernel/netlink/a.ts', "import koffi from 'koffi';", /enters through/],
    ['koffi in libc.ts is fine', 'src/kernel/netlink/libc.ts', "import koffi from 'koffi';", undefined],
    ['koffi loaded on the sly', 'src/kernel/ipvs/a.ts', "createRequire(url)('koffi');", /loads "koffi"/],
    [
      'zod outside of api',
      'src/balancing/plan/a.ts',
      "import * as z from 'zod';",
      /enters through src\/objects\/api/,
    ],
    ['zod in api is fine', 'src/objects/api/a.ts', "import * as z from 'zod';", undefined],
    [
      'undici outside of kube',
      'src/balancing/plan/a.ts',
      "import { Agent } from 'undici';",
      /enters through src\/lib\/kube/,
    ],
    [
      'client-node loaded where it is needed is fine',
      'src/lib/kube/a.ts',
      "await import('@kubernetes/client-node');",
      undefined,
    ],
    [
      'client-node outside of kube, for a type too',
      'src/director/a.ts',
      "import type { V1Pod } from '@kubernetes/client-node';",
      /enters through src\/lib\/kube/,
    ],
    ['pino in cli is fine', 'src/cli/a.ts', "import { pino } from 'pino';", undefined],
    [
      'a package nobody expected',
      'src/cli/a.ts',
      "import x from '@scope/pkg/deep';",
      /"@scope\/pkg" has no entrance/,
    ],
    ['a computed import', 'src/director/a.ts', 'await import(name);', /computed/],
    [
      'a pure folder that opens a shell entry file',
      'src/balancing/plan/a.ts',
      "import { a } from '#ipvs';",
      /no pure entry file/,
    ],
    [
      'a pure folder that opens a pure entry file is fine',
      'src/balancing/plan/a.ts',
      "import { a } from '#ipvs/pure';",
      undefined,
    ],
    [
      'files in pure code',
      'src/balancing/plan/a.ts',
      "import { readFileSync } from 'node:fs';",
      /pure code imports node:fs/,
    ],
    ['isIP in pure code is fine', 'src/lib/base/a.ts', "import { isIP } from 'node:net';", undefined],
    [
      'sets of addresses in pure code are fine',
      'src/balancing/plan/a.ts',
      "import { BlockList } from 'node:net';",
      undefined,
    ],
    [
      'sockets in pure code',
      'src/lib/base/a.ts',
      "import { isIP, connect } from 'node:net';",
      /imports node:net/,
    ],
    ['timers in pure code', 'src/objects/api/a.ts', 'setTimeout(f, 1);', /uses setTimeout/],
    ['the clock in pure code', 'src/balancing/plan/a.ts', 'const now = Date.now();', /uses Date.now/],
    ['a fresh date in pure code', 'src/balancing/plan/a.ts', 'const now = new Date();', /uses new Date/],
    ['a date of a given time is fine', 'src/balancing/plan/a.ts', 'const then = new Date(nowMs);', undefined],
    ['chance in pure code', 'src/balancing/plan/a.ts', 'Math.random();', /uses Math.random/],
    ['the process in pure code', 'src/lib/base/a.ts', 'process.exit(1);', /uses process/],
    [
      'a property named process is fine',
      'src/balancing/plan/a.ts',
      'x.process(); const y = { process: 1 };',
      undefined,
    ],
    [
      'an impure word in a comment is fine',
      'src/balancing/plan/a.ts',
      '// Date.now() is not used',
      undefined,
    ],
    [
      'a logger in pure code',
      'src/balancing/plan/a.ts',
      "import type { Logger } from '#base';",
      /never logs/,
    ],
    ['the environment outside of cli', 'src/director/a.ts', 'const a = process.env.A;', /only cli/],
    ['the environment in cli is fine', 'src/cli/a.ts', 'const a = process.env.A;', undefined],
  ];
  for (const [scenario, file, text, violation] of table) {
    it(scenario, () => {
      const tree = Object.entries({ ...entries, [file]: text }).map(([name, content]) =>
        parseSource(name, content),
      );
      const [found, ...others] = findArchitectureViolations(tree);
      if (violation === undefined) assert.equal(found, undefined);
      else assert.match(found ?? 'no violation', violation);
      assert.ok(others.length <= 1, others.join('\n'));
    });
  }

  it('a pure entry file that reaches a shell file', () => {
    const tree = [
      parseSource('src/kernel/ipvs/pure.ts', "export { a } from './codec.ts';"),
      parseSource('src/kernel/ipvs/codec.ts', "import { a } from './client.ts';\nexport { a };"),
      parseSource('src/kernel/ipvs/client.ts', "import fs from 'node:fs';\nexport const a = fs;"),
    ];
    assert.deepEqual(findArchitectureViolations(tree), [
      'src/kernel/ipvs/client.ts:1: pure code imports node:fs',
    ]);
  });

  it('but not a pure entry file that names only a type of a shell file', () => {
    const tree = [
      parseSource('src/kernel/ipvs/pure.ts', "export type { A } from './client.ts';"),
      parseSource('src/kernel/ipvs/client.ts', "import fs from 'node:fs';\nexport type A = typeof fs;"),
    ];
    assert.deepEqual(findArchitectureViolations(tree), []);
  });
});

describe('inside a folder, the rules catch', () => {
  const state = { 'src/director/state/ledger.ts': '' };
  const table: [scenario: string, files: Readonly<Record<string, string>>, violation: RegExp | undefined][] =
    [
      [
        'an import from an earlier folder is fine',
        { 'src/director/loop/a.ts': "import { a } from '../state/ledger.ts';" },
        undefined,
      ],
      [
        'a type import from a later folder',
        {
          'src/director/state/a.ts': "import type { A } from '../loop/b.ts';",
          'src/director/loop/b.ts': '',
        },
        /state\/a.ts: must not import src\/director\/loop\/b.ts/,
      ],
      [
        'a way to a later folder through a file of the folder',
        {
          'src/director/state/a.ts': "import { b } from '../b.ts';",
          'src/director/b.ts': "export { b } from './loop/b.ts';",
          'src/director/loop/b.ts': '',
        },
        /state\/a.ts: must not import src\/director\/b.ts/,
      ],
      [
        'two files that import each other',
        {
          'src/kernel/ipvs/a.ts': "import { b } from './b.ts';",
          'src/kernel/ipvs/b.ts': "import type { A } from './a.ts';",
        },
        /imports in a circle: src\/kernel\/ipvs\/a.ts -> src\/kernel\/ipvs\/b.ts -> src\/kernel\/ipvs\/a.ts/,
      ],
      ['a folder without a place', { 'src/director/more/a.ts': '' }, /more is missing in the table/],
    ];
  for (const [scenario, files, violation] of table) {
    it(scenario, () => {
      const tree = Object.entries({ ...state, ...files }).map(([name, text]) => parseSource(name, text));
      const found = findSubFolderViolations(tree);
      if (violation === undefined) assert.deepEqual(found, []);
      else assert.match(found.join('\n'), violation);
    });
  }
});

describe('module-level state', () => {
  for (const [text, isState] of [
    ['const known = new WeakMap<object, number>();', true],
    ['export const known =\n  new Map();', true],
    ['let calls = 0;', true],
    ['const count = summing(isDown);', true],
    ['const list: string[] = [];', true],
    ['class A {\n  static last = 0;\n}', true],
    ["const names: ReadonlySet<string> = new Set(['a']);", false],
    ['const make = () => new Map();', false],
    ['function f() {\n  let known = new Map();\n}', false],
  ] as const) {
    it(`${isState ? 'is' : 'is not'} ${JSON.stringify(text)}`, () => {
      assert.equal(findModuleState(parseSource('src/balancing/plan/a.ts', text)).length, Number(isState));
    });
  }
});

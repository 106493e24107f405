/** Every stored file, damaged or of a newer release: it is named in a warning, and it is not lost. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import type { Logger } from '#base';
import { LastGoodStore } from '../../src/director/state/last-good.ts';
import { LedgerStore, emptyLedger, peekLedger } from '../../src/director/state/ledger.ts';
import { StatusFile } from '../../src/director/status/status-file.ts';
import { readInstances } from '../../src/redundancy/failover/keepalived/keepalived-configuration.ts';
import { systemTimers } from '#kube';
import { readSavedTable } from '../../src/kernel/restart/saved-table.ts';
import { readAllocations } from '../../src/l7/switch/haproxy/files.ts';
import { previewSwitch } from '../../src/l7/switch/preview-switch.ts';
import { SavedRoutes } from '../../src/l7/switch/saved-routes.ts';
import { ServerDrains } from '../../src/l7/switch/server-drains.ts';
import { BackendResolver } from '../../src/l7/switch/server-names.ts';
import { SwitchReporter } from '../../src/l7/switch/switch-reporter.ts';
import { runCommand } from '../unit/cli/run-command.ts';
import { releases } from './releases.ts';
import { collectProblems, copyScenario } from './state-fixtures.ts';

const [release] = releases;
const clock = { wallMs: () => 0, monotonicMs: () => 0 };
type Open = (stateDirectory: string, logger: Logger) => unknown;

/** What a process that writes a file does with it at its start, and what a command that only reads does. */
const files: Readonly<Record<string, { readonly owner: Open; readonly reader?: Open }>> = {
  'ledger.json': {
    owner: (state, logger) => logger.warn(new LedgerStore(state).read().damage ?? ''),
    reader: (state, logger) => logger.warn(peekLedger(state).damage ?? ''),
  },
  'last-good.json': {
    owner: (state, logger) => new LastGoodStore(state, logger).load(),
    reader: (state, logger) => new LastGoodStore(state, logger, { renamesUnreadable: false }).load(),
  },
  'status.json': { owner: (state, logger) => new StatusFile(state, logger, clock), reader: showStatus },
  'switch/last-good.json': {
    owner: (state, logger) => {
      const lastGoodFile = path.join(state, 'switch/last-good.json');
      new SavedRoutes(lastGoodFile, { logger, timers: systemTimers }).load();
    },
  },
  'switch/drains.json': {
    owner: (stateDirectory, logger) =>
      new ServerDrains({ stateDirectory, logger, clock, deadlineOf: () => undefined }),
  },
  'switch/names.json': {
    owner: (state, logger) =>
      new BackendResolver({
        file: path.join(state, 'switch/names.json'),
        logger,
        timers: systemTimers,
        onChange: () => {},
      }),
  },
  'switch/status.json': {
    owner: (stateDirectory, logger) =>
      new SwitchReporter({ stateDirectory, logger, clock, reconciler: undefined as never }),
    reader: showStatus,
  },
  'switch/current/places.json': {
    owner: (state, logger) => readAllocations(state, { logger, renamesUnreadable: true }),
    reader: (stateDirectory, logger) =>
      previewSwitch(path.join(stateDirectory, '../manifests'), { stateDirectory, ownAddresses: [], logger }),
  },
};

async function showStatus(state: string, logger: Logger): Promise<void> {
  const { code, stderr } = await runCommand(['status', '--state-dir', state]);
  assert.equal(code, 1);
  logger.warn(stderr.replace('lvs-operator status: ', '').trimEnd());
}

const damages: readonly (readonly [scenario: string, text: string, reason: RegExp])[] = [
  ['is empty', '', / is damaged: it is not valid JSON\. /],
  ['is cut short', '{"schemaVersion":1,"obj', / is damaged: it is not valid JSON\. /],
  ['is null', 'null', / is damaged: /],
  ['has another shape', '{"schemaVersion":1,"objects":[7],"a":null}', / is damaged: \S.* is not /],
  ['is a list of another shape', '[{"schemaVersion":1,"slots":7}]', / is damaged: \S.* is not /],
  ['is newer', '{"schemaVersion":99}', / was written by a newer release \(format version 99\)\. /],
  ['is a newer list', '[{"schemaVersion":99}]', / was written by a newer release /],
];

for (const [name, { owner, reader }] of Object.entries(files))
  describe(name, () => {
    for (const [scenario, text, reason] of damages)
      it(`is reported, left by readers and kept aside by its writer when it ${scenario}`, async () => {
        using copy = copyScenario(release, 'files');
        const file = path.join(copy.state, name);
        const aside = `${file.replace('/current/', '/')}.unreadable`;
        copy.write(`state/${name}`, text);
        const problemOf = async (open: Open): Promise<string> => {
          const { problems, logger } = collectProblems();
          await open(copy.state, logger);
          const [problem = '', ...others] = problems;
          assert.deepEqual(others, []);
          assert.ok(problem.startsWith(`${file} `), problem);
          assert.match(problem, reason);
          assert.doesNotMatch(problem, /\n/);
          return problem;
        };
        if (reader !== undefined) await problemOf(reader);
        assert.deepEqual([copy.read(name), existsSync(aside)], [text, false]);
        assert.ok((await problemOf(owner)).endsWith(` The file was moved to ${aside}.`));
        assert.deepEqual([readFileSync(aside, 'utf8'), existsSync(file)], [text, false]);
      });
  });

describe('damaged state', () => {
  it('does not replace a file that was kept aside earlier', () => {
    using copy = copyScenario(release, 'files');
    for (const text of ['first', 'second', 'first']) {
      copy.write('state/ledger.json', text);
      new LedgerStore(copy.state).read();
    }
    assert.deepEqual(
      ['', '.2'].map((end) => copy.read(`ledger.json.unreadable${end}`)),
      ['first', 'second'],
    );
    assert.ok(!existsSync(path.join(copy.state, 'ledger.json.unreadable.3')));
  });

  for (const [field, from, to, reason] of [
    ['a drain', '"drains":[', '"drains":[7,', /drains\[0\] is not an object/],
    ['a port', '"TCP 192.0.2.150:7":', '"nonsense":', /allocations has the invalid key "nonsense"/],
  ] as const)
    it(`is found in ${field} of a ledger although the checksum matches`, () => {
      using copy = copyScenario(release, 'files');
      const body = JSON.stringify(JSON.parse(copy.read('ledger.json')).body).replace(from, to);
      const checksum = `sha256:${createHash('sha256').update(body).digest('hex')}`;
      copy.write('state/ledger.json', `{"schemaVersion":1,"checksum":"${checksum}","body":${body}}`);
      const { ledger, damage } = peekLedger(copy.state);
      assert.deepEqual(ledger, emptyLedger);
      assert.match(damage ?? '', reason);
    });

  it('costs only the saved object that is invalid, and keeps a copy of it', () => {
    using copy = copyScenario(release, 'files');
    const { problems, logger } = collectProblems();
    const all = [...new LastGoodStore(copy.state, logger).load().objects.keys()];
    const text = copy.read('last-good.json').replace('"scheduler":"wrr"', '"scheduler":"none"');
    copy.write('state/last-good.json', text);
    const left = [...new LastGoodStore(copy.state, logger).load().objects.keys()];
    assert.deepEqual(
      left,
      all.filter((key) => key !== 'VirtualService default/edited'),
    );
    assert.match(
      problems.join(),
      /last-good\.json has invalid objects: VirtualService default\/edited \(spec\.scheduler\)/,
    );
    assert.deepEqual([copy.read('last-good.json'), copy.read('last-good.json.unreadable')], [text, text]);
  });

  it('tells a newer table from a damaged one', () => {
    using copy = copyScenario(release, 'files');
    copy.write('state/table.json', '{"schemaVersion":99}\n');
    const reason = 'was written by a newer release (format version 99)';
    assert.deepEqual(readSavedTable(copy.state, ''), { kind: 'Unreadable', reason });
  });

  it('costs only the damaged address of keepalived.conf', () => {
    const lines = ['192.0.2.1500/32 dev eth0', '198.51.100.254/24 dev eth1'].map((line) => `    ${line}\n`);
    const text = `vrrp_instance lvs-1 {\n  virtual_ipaddress_excluded {\n${lines.join('')}  }\n}\n`;
    const addresses = readInstances(text).flatMap((instance) => instance.addresses.map(({ ip }) => ip));
    assert.deepEqual(addresses, ['198.51.100.254']);
  });
});

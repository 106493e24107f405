import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import { describe, it } from 'node:test';
import { crc32 } from 'node:zlib';
import { formatHostDetails } from '../../../src/cli/format/format-host-details.ts';
import { formatSwitchStatus } from '../../../src/cli/format/format-switch-status.ts';
import { LastGoodStore } from '../../../src/director/state/last-good.ts';
import { peekLedger } from '../../../src/director/state/ledger.ts';
import { describeStatus } from '../../../src/director/stats/describe-status.ts';
import { statusFormat } from '../../../src/director/status/status-format.ts';
import {
  readInstances,
  readPeers,
} from '../../../src/redundancy/failover/keepalived/keepalived-configuration.ts';
import { systemTimers } from '#kube';
import { DamagedTable, readSavedTable } from '../../../src/kernel/restart/saved-table.ts';
import { decodeDocument } from '#runtime';
import { readAllocations } from '../../../src/l7/switch/haproxy/files.ts';
import { SavedRoutes } from '../../../src/l7/switch/saved-routes.ts';
import { drainsFormat } from '../../../src/l7/switch/server-drains.ts';
import { reportFormat } from '../../../src/l7/switch/switch-report.ts';
import { temporaryFolder } from '../objects/manifests/temporary-folder.ts';
import { collectProblems } from '../../upgrade/state-fixtures.ts';
import { fuzz } from './fuzz.ts';
import { mutateJson, mutateText } from './mutations.ts';
import { textsOf } from './samples.ts';

/** The file as today's build and as every release wrote it. */
function samplesOf(name: string): string[] {
  const released = globSync(`test/upgrade/fixtures/*/state/*/state/${name}`).toSorted();
  return [...textsOf(new RegExp(`^${name}$`)), ...released.map((file) => readFileSync(file, 'utf8'))];
}

const { logger } = collectProblems();

describe('fuzzing state files', () => {
  const inMemory: Readonly<Record<string, (text: string) => unknown>> = {
    'status.json': (text) => {
      const status = decodeDocument(statusFormat, text);
      return (
        status.ok && [
          describeStatus(status.value, 'a'),
          formatHostDetails(status.value, { age: { kind: 'current' }, nowMs: 0, isWide: true }),
        ]
      );
    },
    'switch/status.json': (text) => {
      const report = decodeDocument(reportFormat, text);
      return report.ok && formatSwitchStatus(report.value, true, 0);
    },
    'switch/drains.json': (text) => decodeDocument(drainsFormat, text),
  };
  for (const [name, parse] of Object.entries(inMemory))
    it(name, () => fuzz({ samples: samplesOf(name), mutate: mutateJson, parse }));

  const onDisk: Readonly<Record<string, (state: string) => unknown>> = {
    'last-good.json': (state) => void new LastGoodStore(state, logger, { renamesUnreadable: false }).load(),
    'switch/last-good.json': (state) =>
      void new SavedRoutes(path.join(state, 'switch/last-good.json'), {
        logger,
        timers: systemTimers,
      }).load(),
    'switch/current/places.json': (state) => readAllocations(state, { logger, renamesUnreadable: false }),
  };
  for (const [name, read] of Object.entries(onDisk))
    it(name, () => {
      using state = temporaryFolder();
      const parse = (text: string): unknown => {
        state.write(name, text);
        return read(state.path);
      };
      fuzz({ samples: samplesOf(name), mutate: mutateJson, parse });
    });

  it('ledger.json, with a matching checksum', () => {
    using state = temporaryFolder();
    const parse = (body: string) => {
      const checksum = `sha256:${createHash('sha256').update(body).digest('hex')}`;
      state.write('ledger.json', `{"schemaVersion":1,"checksum":"${checksum}","body":${body}}`);
      return peekLedger(state.path);
    };
    const samples = samplesOf('ledger.json').map((text) => JSON.stringify(JSON.parse(text).body));
    for (const body of samples) assert.equal(parse(body).damage, undefined);
    fuzz({ samples, mutate: mutateJson, parse });
  });

  it('table.json, with a matching checksum', () => {
    using state = temporaryFolder();
    const parse = (lines: readonly string[]) => {
      const owner = JSON.stringify({ schemaVersion: version, host: hostname(), origin: '' });
      const text = `${[owner, ...lines].join('\n')}\n`;
      state.write('table.json', text + crc32(text));
      const reading = readSavedTable(state.path, '');
      try {
        return reading.kind === 'Table' ? [...reading.parse().operationChunks].flat() : [];
      } catch (error) {
        if (error instanceof DamagedTable) return [];
        throw error;
      }
    };
    const [owner = '', ...lines] = textsOf(/^table\.json$/).flatMap((text) => text.split('\n').slice(0, -1));
    const version: unknown = JSON.parse(owner).schemaVersion;
    assert.notDeepEqual(parse(lines), []);
    fuzz<readonly string[]>({
      samples: [lines],
      mutate: (before, random) => {
        const index = random(before.length);
        return before.with(index, mutateJson(before[index] ?? '', random));
      },
      parse,
    });
  });

  it('keepalived.conf', () =>
    fuzz({
      samples: globSync('test/unit/golden/configurations/*.keepalived.conf')
        .toSorted()
        .map((file) => readFileSync(file, 'utf8')),
      mutate: mutateText,
      parse: (text) => [readPeers(text), readInstances(text)],
    }));
});

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { ConntrackLimit, recommendConntrackLimit } from '../../../../src/director/host/conntrack-limit.ts';
import { RecordingLogger } from '../../lib/kube/objects.ts';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';

describe('the conntrack limit', () => {
  it('follows the memory, of which the kernel reports a little less than is installed', () => {
    const limits = [0.95, 3.8, 15.5, 62, 1000].map((gigabytes) =>
      recommendConntrackLimit(gigabytes * 2 ** 30),
    );
    assert.deepEqual(limits, [65_536, 262_144, 1_048_576, 4_194_304, 4_194_304]);
  });

  const low = { count: 10, max: 65_536, buckets: 65_536, mode: 0o644, sysctls: 'Manage' };
  const cases = [
    ['is raised with its buckets', low, [undefined, 1_048_576, 262_144]],
    ['keeps more buckets', { ...low, buckets: 524_288 }, [undefined, 1_048_576, 524_288]],
    ['is never lowered', { ...low, max: 2_000_000 }, [undefined, 2_000_000, 65_536]],
    ['stays off', { ...low, max: 0 }, [undefined, 0, 65_536]],
    ['is left alone while nothing is tracked', { ...low, count: 0 }, [undefined, 65_536, 65_536]],
    ['is left to the host in a network namespace', { ...low, mode: 0o444 }, [undefined, 65_536, 65_536]],
    ['is only reported with "sysctls: Report"', { ...low, sysctls: 'Report' }, [1_048_576, 65_536, 65_536]],
  ] as const;
  for (const [name, { mode, sysctls, ...values }, expected] of cases)
    it(name, () => {
      using folder = temporaryFolder();
      const sysctlRoot = folder.path;
      const pathOf = (sysctl: string) => join(sysctlRoot, `net/netfilter/nf_conntrack_${sysctl}`);
      mkdirSync(join(sysctlRoot, 'net/netfilter'), { recursive: true });
      for (const [sysctl, value] of Object.entries(values))
        writeFileSync(pathOf(sysctl), `${value}\n`, { mode });
      const missed = new ConntrackLimit(
        { sysctlRoot, sysctls },
        new RecordingLogger(),
        1_048_576,
      ).raiseIfLow();
      const after = ['max', 'buckets'].map((sysctl) => Number(readFileSync(pathOf(sysctl), 'utf8')));
      assert.deepEqual([missed, ...after], expected);
    });
});

/** Compares the output that a page shows with what the cluster prints. */
import assert from 'node:assert/strict';
import type { Cluster } from './cluster.ts';
import { untilPasses } from './until.ts';

/** Repeats each `$ command` until it prints the lines below it. One with sudo runs on the first node. */
export async function expectTranscript(cluster: Cluster, transcript: string): Promise<void> {
  assert.match(transcript, /^\$ /);
  for (const part of transcript.split(/^\$ /m).slice(1)) {
    const [line = '', ...shown] = part.split('\n');
    const command = line.replace(/^sudo /, '').replace(/ +# .*/, '');
    const host = (line.startsWith('sudo ') ? cluster.nodes[0] : cluster) ?? assert.fail('there is no node');
    await untilPasses(`"${command}" prints what the page shows`, async () => {
      assert.deepEqual(normalize((await host.run(command)).split('\n')), normalize(shown));
      return true;
    });
  }
}

/**
 * Leaves out what differs between runs: ages, the order of rows, the addresses and connections of pods, and estimated
 * weights above 0, which depend on when each pod has started.
 */
function normalize(lines: readonly string[]): string[] {
  return lines
    .map((line) =>
      line
        .trim()
        .replaceAll(/ +/g, ' ')
        .replace(/\b(?:\d+[smh])+\b/, 'AGE')
        .replace(/^-> 10\.244\.[\d.]+(.*) [1-9]\d* \d+ \d+$/, '-> POD$1 WEIGHT')
        .replace(/(?<=CapacityEstimate )[1-9][\d-]*$/, 'WEIGHT'),
    )
    .filter((line) => line !== '')
    .toSorted();
}

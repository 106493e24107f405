/** Compares the output that a page shows with what the cluster prints. */
import assert from 'node:assert/strict';
import { assertShown, listExchanges } from '../docs/transcript.ts';
import type { Cluster } from './cluster.ts';
import { untilPasses } from './until.ts';

/** Repeats each `$ command` until it prints the lines below it. One with sudo runs on the first node. */
export async function expectTranscript(cluster: Cluster, transcript: string): Promise<void> {
  assert.match(transcript, /^\$ /);
  for (const exchange of listExchanges(transcript)) {
    const command = exchange.command.replace(/^sudo /, '');
    const host =
      (command === exchange.command ? cluster : cluster.nodes[0]) ?? assert.fail('there is no node');
    await untilPasses(`"${command}" prints what the page shows`, async () =>
      assertShown(exchange, await host.run(command)),
    );
  }
}

/** Compares the output that a guide shows with what a director's host prints. */
import { assertShown, findExchanges } from '../docs/transcript.ts';
import { until } from '../support/until.ts';
import type { LabDirector } from './director-process.ts';

/** Repeats each command of the section until it prints the lines below it. The host stands for the director's pod. */
export async function expectGuideOutput(director: LabDirector, page: string, heading: string): Promise<void> {
  for (const exchange of findExchanges(page, heading)) {
    const line = exchange.command.replace(
      /^(?:kubectl .* -- )?lvs-operator (\w+)/,
      `${process.execPath} ${director.program} $1 --state-dir ${director.stateDirectory}`,
    );
    const isShown = async () => assertShown(exchange, (await director.host.run(['sh', '-c', line])).stdout);
    await until(`the output is that of ${page}`, isShown, { intervalMs: 2000, retriesErrors: true });
  }
}

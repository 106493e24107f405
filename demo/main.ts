/**
 * `npm run demo`: the product at work in a real Linux kernel, on nothing but this machine. `-- --shell` leaves you in a shell
 * inside the lab when the story is told. `-- --ui` shows the live page in your browser instead.
 *
 * This half runs on the host: it sees that the lab can boot, builds the product and the story, and boots. The story
 * itself is inside.ts. It exits with 0 only if every result is the expected one.
 */
import { describeLabResult } from '../test/lab/kernel.ts';
import { provideLabRoot } from '../test/lab/root.ts';
import { LabUnavailable } from '../test/lab/unavailable.ts';
import { showPage } from './page.ts';
import { playTour } from './tour.ts';

async function main(argv: readonly string[]): Promise<number> {
  const hasShell = argv.includes('--shell');
  const unknown = argv.find((argument) => argument !== '--shell' && argument !== '--ui');
  if (unknown !== undefined) {
    console.error(`demo: unknown argument "${unknown}". Use: npm run demo [-- --shell | --ui]`);
    return 2;
  }
  if (hasShell && argv.includes('--ui')) {
    console.error('demo: choose --shell or --ui.');
    return 2;
  }
  if (hasShell && !(process.stdin.isTTY && process.stdout.isTTY)) {
    console.error('demo: --shell needs a terminal.');
    return 2;
  }
  await provideLabRoot(console.log);
  if (argv.includes('--ui')) return showPage();
  console.log('Building the product, and booting a Linux kernel of our own (User-Mode Linux) …');
  const result = await playTour(hasShell ? { interactive: true } : { longestSilenceMs: 900_000 });
  if (result.outcome === 'exited') return result.code;
  console.error(`demo: ${describeLabResult(result)}`);
  return 1;
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof LabUnavailable)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}

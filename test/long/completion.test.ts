/** The completion scripts in the real zsh and fish. test/cli/completion.test.ts has bash. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { before, describe, it } from 'node:test';
import { runCommand } from '../cli/run-command.ts';
import { ensureLabPackages } from '../lab/packages.ts';
import { temporaryFolder } from '../manifests/temporary-folder.ts';

const completed: Readonly<Record<string, string>> = {
  swi: 'switch',
  'director --on-s': '--on-stop',
  'director --on-stop w': 'withdraw',
  'switch --on-stop f': 'finish',
  'drain real': 'realserver',
  'doctor -o j': 'json',
  'plan --manifests packag': 'packaging',
  'validate LIC': 'LICENSE',
};

/** Types each line and a Tab into an interactive zsh, and has it print the result instead of running it. */
const typeIntoZsh = String.raw`
zmodload zsh/zpty
zpty shell zsh -f -i
zpty -w shell "fpath+=$1; "'autoload compinit; compinit -u -D; zle-line-init() { echo RE""ADY }; zle -N zle-line-init'
for line in $@[2,-1]; do
  zpty -r shell output '*READY*'
  zpty -w shell "lvs-operator $line"$'\t\C-aecho GOT"": \C-e :""END'
  zpty -r shell output '*GOT:*:END*'
  print -r -- "$output"
done
zpty -d shell
`;

describe('completion', () => {
  before(() => ensureLabPackages(() => {}, { zsh: 'a shell', fish: 'a shell' }));

  it('works in zsh', async () => {
    using folder = temporaryFolder({ '_lvs-operator': (await runCommand(['completion', 'zsh'])).stdout });
    const argv = ['-fc', typeIntoZsh, 'zsh', folder.path, ...Object.keys(completed)];
    const output = execFileSync('zsh', argv, {
      encoding: 'utf8',
      timeout: 300_000,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    assert.deepEqual(output.match(/[\w-]+(?=[/=]? :END)/g), Object.values(completed));
  });

  it('works in fish', async () => {
    using folder = temporaryFolder({ script: (await runCommand(['completion', 'fish'])).stdout });
    const script = `source ${path.join(folder.path, 'script')}; for line in $argv; complete -C "lvs-operator $line"; end`;
    const offers = execFileSync('fish', ['--no-config', '-c', script, '--', ...Object.keys(completed)], {
      encoding: 'utf8',
    });
    assert.deepEqual(
      offers
        .replaceAll(/[/\t].*/g, '')
        .trimEnd()
        .split('\n'),
      Object.values(completed),
    );
  });
});

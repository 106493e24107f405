/** The completion scripts in the real zsh and fish. test/unit/cli/completion.test.ts has bash. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { before, describe, it } from 'node:test';
import { runCommand } from '../unit/cli/run-command.ts';
import { ensureHostPackages } from '../lab/host-packages.ts';
import { temporaryFolder } from '../unit/objects/manifests/temporary-folder.ts';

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

/** Completes each line at the first prompt. Nothing is typed, because keys race with the terminal's changes of mode. */
const zshrc = String.raw`
fpath+=$ZDOTDIR
autoload compinit; compinit -u -D
zle-line-init() {
  while read -r -u 3 line; do
    BUFFER="lvs-operator $line" CURSOR=999
    zle expand-or-complete
    print -r -- "$BUFFER :END" >>$ZDOTDIR/completed
  done 3<$ZDOTDIR/lines
  exit
}
zle -N zle-line-init
`;

describe('completion', () => {
  before(() => ensureHostPackages(() => {}, { zsh: 'a shell', fish: 'a shell' }));

  it('works in zsh', async () => {
    using folder = temporaryFolder({
      '_lvs-operator': (await runCommand(['completion', 'zsh'])).stdout,
      '.zshrc': zshrc,
      lines: `${Object.keys(completed).join('\n')}\n`,
    });
    execFileSync('zsh', ['-fc', 'zmodload zsh/zpty; zpty shell zsh -d -i; zpty -r shell'], {
      env: { ...process.env, ZDOTDIR: folder.path },
      timeout: 300_000,
    });
    const output = readFileSync(path.join(folder.path, 'completed'), 'utf8');
    assert.deepEqual(output.match(/[\w-]+(?=[/= ]? :END)/g), Object.values(completed));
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

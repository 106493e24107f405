import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { describe, it } from 'node:test';
import { loadCommands } from '../../../src/cli/commands.ts';
import { completePlugin } from '../../../src/cli/run.ts';
import { runCommand } from './run-command.ts';

const commands = await loadCommands();
const { stdout: script } = await runCommand(['completion', 'bash']);

/** What bash offers for the last word, in the repository's root. zsh and fish are tried in test/long. */
function complete(...words: string[]): string[] {
  const call = 'COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _lvs_operator; printf "%s\\n" "${COMPREPLY[@]}"';
  const argv = ['-c', script + call, 'bash', 'lvs-operator', ...words];
  return execFileSync('bash', argv, { encoding: 'utf8' }).split('\n').filter(Boolean);
}

describe('completion', () => {
  it('offers every command, and every flag of each', () => {
    const names = commands.map(({ name }) => name);
    assert.deepEqual([complete(''), complete('help', '')], [names, names]);
    for (const { name, flags } of commands)
      assert.deepEqual(complete(name, '-'), [...flags.map((flag) => `--${flag.name}`), '--help']);
  });

  const cases: readonly (readonly [words: string[], offered: string[]])[] = [
    [
      ['director', '--on-stop', ''],
      ['keep', 'withdraw'],
    ],
    [
      ['switch', '--on-stop', ''],
      ['keep', 'finish'],
    ],
    [
      ['director', '--log-level', '='],
      ['debug', 'info', 'warn', 'error'],
    ],
    [['director', '--log-level', '=', 'w'], ['warn']],
    [['director', '--listen', ''], ['off']],
    [['director', '--node-name', ''], []],
    [['director', '--manifests', 'packag'], ['packaging']],
    [['director', '--config', 'package.'], ['package.json']],
    [['director', '--manifests', '/etc/x', '--on'], ['--on-stop']],
    [['director', ''], []],
    [['validate', 'LIC'], ['LICENSE']],
    [['drain', 'd'], ['director']],
    [['inspect', 'gate'], ['gateway']],
    [['import', 'keep'], ['keepalived']],
    [['routes', ''], ['explain']],
    [
      ['completion', ''],
      ['bash', 'zsh', 'fish'],
    ],
  ];
  for (const [words, offered] of cases)
    it(`completes "${words.join(' ')}"`, () => assert.deepEqual(complete(...words), offered));

  it('names the shells when it gets another', async () => {
    for (const args of [[], ['tcsh'], ['bash', 'zsh']]) {
      const { code, stdout, stderr } = await runCommand(['completion', ...args]);
      assert.deepEqual([code, stdout], [2, '']);
      assert.match(stderr, /name one shell: bash, zsh, fish/);
    }
  });
});

for (const [line, response] of Object.entries({
  insp: 'inspect :4',
  'help insp': 'inspect :4',
  '-n shop insp': 'inspect :4',
  '-n ': ':4',
  '-n shop drain d': 'director :4',
  'status --names': '--namespace :4',
  'status -o j': 'json :4',
  'status --output=j': 'json :4',
  'status --kubeconfig ': ':0',
  'unknown ': ':4',
}))
  it(`completes "kubectl lvs ${line}"`, async () =>
    assert.equal(await completePlugin(line.split(' ')), `${response.replaceAll(' ', '\n')}\n`));

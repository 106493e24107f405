import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { labCommand, labRoot } from '../../test/lab/root.ts';
import { commandIn } from '../../tools/debian/unpack.ts';

/**
 * Puts the lab's programs first in the PATH, because the machine may lack them or have the other backend of iptables.
 * It hides /run, so the process needs a mount namespace of its own.
 */
export function useLabCommands(): void {
  const commands = new Map([
    ['nft', labCommand('nft')],
    ['curl', commandIn(labRoot, 'usr/bin/curl')],
  ]);
  for (const family of ['iptables', 'ip6tables'])
    for (const name of [family, `${family}-save`, `${family}-restore`])
      commands.set(name, [...labCommand('xtables-nft-multi'), name]);
  execFileSync('mount', ['-t', 'tmpfs', 'run', '/run']);
  for (const [name, words] of commands)
    writeFileSync(`/run/${name}`, `#!/bin/sh\nexec '${words.join("' '")}' "$@"\n`, { mode: 0o755 });
  process.env['PATH'] = `/run:${process.env['PATH']}`;
  process.env['XTABLES_LIBDIR'] = `${labRoot}/usr/lib/x86_64-linux-gnu/xtables`;
}

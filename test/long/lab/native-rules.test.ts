import { mkdirSync, writeFileSync } from 'node:fs';
import { after, before, describe } from 'node:test';
import { iptablesOf } from '../../lab/other-iptables.ts';
import { nativeRules, testNativeFirewall, testNativeRule } from '../../scenarios/native-rules.ts';

function useImage(): void {
  const words = iptablesOf('image').map((word) => `'${word}'`);
  mkdirSync('/tmp/image');
  for (const name of ['iptables', 'ip6tables'].flatMap((one) => [one, `${one}-save`, `${one}-restore`]))
    writeFileSync(`/tmp/image/${name}`, `#!/bin/sh\nexec ${words.join(' ')} ${name} "$@"\n`, { mode: 0o755 });
  process.env['PATH'] = `/tmp/image:${process.env['PATH']}`;
}

for (const [offset, version] of ['1.8.9', '1.8.11'].entries())
  describe(`iptables ${version}`, () => {
    const path = process.env['PATH'];
    if (version === '1.8.11') before(useImage);
    after(() => void (process.env['PATH'] = path));
    const ends = ['', '-i eth0 -j DROP', '-j REJECT'];
    for (const [index, name] of Object.keys(nativeRules).entries()) {
      testNativeRule(name, 'before the start', ends[(index + offset) % 3]);
      testNativeRule(name, 'during a run', ends[(index + offset + 1) % 3]);
    }
    testNativeFirewall();
  });

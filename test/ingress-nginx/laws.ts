import assert from 'node:assert/strict';
import { it } from 'node:test';
import { compareWithNginx } from './comparison.ts';
import { generateHosts } from './generated-hosts.ts';

export function testSeeds(seeds: readonly number[]): void {
  for (const seed of seeds)
    it(`withholds what nginx withholds, and serves the rest alike or says why not (seed ${seed})`, async (test) => {
      const ingresses = await generateHosts(seed, 24);
      const { leaks, silent, counts } = await compareWithNginx(ingresses);
      test.diagnostic(JSON.stringify(counts));
      const byHost = Map.groupBy(
        [...leaks.map((line) => `LEAK ${line}`), ...silent],
        (line) => /h\d+/.exec(line)?.[0],
      );
      const report = [...byHost].flatMap(([host, [first]]) => [
        first,
        ...ingresses
          .filter(({ metadata }) => metadata.name.startsWith(`${host}-`))
          .map(({ metadata, spec }) => {
            const paths = spec.rules[0].http.paths.map(({ path, pathType }) => `${pathType} ${path}`);
            return `  ${paths.join(', ')} ${spec.tls ? 'tls' : ''} ${JSON.stringify(metadata.annotations).replaceAll(/nginx\.[^/]+\//g, '')}`;
          }),
      ]);
      assert.ok(report.length === 0, report.join('\n'));
      assert.ok(counts.withheld > 100 && counts.alike > counts.reported, JSON.stringify(counts));
    });
}

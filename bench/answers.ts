/** How long an HTTP answer takes through a director alone, and through a director and a switch. */
import { once } from 'node:events';
import type { LabHost } from '../test/lab/host.ts';
import { layOutNetwork } from '../test/lab/network.ts';
import { LabDirector } from '../test/lab/director-process.ts';
import { LabSwitch } from '../test/lab/switch-process.ts';
import { file, labPool, realServer, virtualService } from '../test/kernel/director-objects.ts';
import { backend, backendRef, httpRoute, switchedService } from '../test/kernel/switch-objects.ts';
import type { BenchmarkOptions } from './options.ts';
import type { PartResult } from './report.ts';

const serverProgram = `
import http from 'node:http';
http.createServer((_, answer) => answer.end('served')).listen(80, '::', () => console.log('listening'));
`;

/** Waits for the first answer, and then prints the time of each of many on one connection. */
const clientProgram = `
import http from 'node:http';
const [host, count] = process.argv.slice(1);
const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
const ask = () => new Promise((resolve) => {
  const beganMs = performance.now();
  http.get({ host, agent }, (answer) =>
    answer.resume().on('end', () => resolve(answer.statusCode === 200 ? performance.now() - beganMs : undefined)),
  ).on('error', () => resolve(undefined));
});
while ((await ask()) === undefined) await new Promise((resolve) => setTimeout(resolve, 50));
const times = [];
while (times.length < Number(count)) times.push(await ask());
console.log(JSON.stringify(times));
agent.destroy();
`;

export async function measureAnswers(
  { rounds }: BenchmarkOptions,
  progress: (line: string) => void,
): Promise<PartResult['measurements']> {
  const network = await layOutNetwork({ realServers: 1 });
  const [server] = network.realServers;
  if (server === undefined) throw new Error('the network has no real server');
  const { ip4 } = network.director.inside;
  const director = new LabDirector(network.director, {
    'pool.yaml': labPool,
    'alone.yaml': file(virtualService('alone', network.vip4(0)), realServer('alone', [server.rip4])),
    'web.yaml': switchedService('web', [network.vip4(1)], [ip4], 8080),
    'server.yaml': backend('server', [server.rip4]),
    'route.yaml': httpRoute('site', 'web', [{ backendRefs: [backendRef('server')] }]),
  });
  const lvsSwitch = new LabSwitch(network.director, director.manifests);
  const alone: number[] = [];
  const both: number[] = [];
  try {
    await firstOutput(server, serverProgram);
    await Promise.all([director.start(), lvsSwitch.start()]);
    for (let round = 0; round < rounds; round++) {
      for (const [vip, samples] of [
        [network.vip4(0), alone],
        [network.vip4(1), both],
      ] as const)
        samples.push(
          ...(JSON.parse(await firstOutput(network.client, clientProgram, vip, '300')) as number[]),
        );
      progress(`answers ${round + 1}/${rounds}`);
    }
  } finally {
    await lvsSwitch.stop();
    await director.stop();
    await network.remove();
  }
  return [
    { id: 'answer-director', title: 'answer through a director', unit: 'ms', samples: alone },
    { id: 'answer-switch', title: 'answer through a director and a switch', unit: 'ms', samples: both },
  ];
}

/** Runs a program until it prints. Programs end with their network. */
async function firstOutput(host: LabHost, program: string, ...values: readonly string[]): Promise<string> {
  const child = host.spawn([process.execPath, '--input-type=module', '--eval', program, ...values]);
  if (child.stdout === null) throw new Error('the program has no output');
  child.stderr?.pipe(process.stderr);
  const [text] = await once(child.stdout, 'data', { signal: AbortSignal.timeout(120_000) });
  return String(text);
}

/** Runs in the lab: starts a director, and answers the questions of `lab-director.ts`. Its argument is `DirectorSetup`. */
import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatRealServerKey, IpvsClient } from '../../src/ipvs/index.ts';
import { loadLibc } from '../../src/netlink/index.ts';
import { serviceKey } from '../content.ts';
import { ProductProcess } from '../product-process.ts';
import type { DirectorSetup, Question, Usage } from './lab-director.ts';
import { directorAddress, directorNode, targetPort } from './workload.ts';

/** The loopback address of the host, as slirp4netns shows it. */
const host = '10.0.2.2';
const { product, access, questionPort } = JSON.parse(process.argv[2] ?? '') as DirectorSetup;

execFileSync('ip', ['-batch', '-'], {
  input: `address add ${directorAddress}/24 dev vec0\nlink set vec0 up\n`,
});
const account = '/run/secrets/kubernetes.io/serviceaccount';
mkdirSync(account, { recursive: true });
writeFileSync(`${account}/token`, access.token);
writeFileSync(`${account}/ca.crt`, access.ca);

const questions = connect({ host, port: questionPort, noDelay: true });
const env = { ...process.env, KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: access.port };
const argv = [product, 'director', '--node-name', directorNode, '--state-dir', '/tmp/state'];
const director = ProductProcess.watch(
  spawn(process.execPath, argv, { stdio: ['ignore', 'pipe', 'pipe'], env }),
);

let client: IpvsClient | undefined;
for await (const line of createInterface(questions)) {
  const { awaited } = JSON.parse(line) as Question;
  director.checkAlive();
  if (awaited !== undefined) {
    client ??= IpvsClient.open({ libc: loadLibc() });
    const { vip, rip, isServing } = awaited;
    const key = formatRealServerKey({ rip, port: targetPort });
    const beganMs = performance.now();
    while ((client.observeRealServers(serviceKey(vip)).get(key)?.config.weight ?? 0) > 0 !== isServing) {
      const waitedMs = performance.now() - beganMs;
      if (waitedMs > 240_000) throw new Error(`${rip} of ${vip} never changed:\n${director.log}`);
      // Asking takes the lab's only CPU from the director.
      await sleep(Math.max(3, waitedMs / 20));
    }
  }
  const usage: Usage = { cpuMs: director.cpuMs(), ...director.memory() };
  questions.write(`${JSON.stringify(usage)}\n`);
}
process.exit(0);

/**
 * `node traffic-client.ts JOB`: sends requests until its standard input ends, and prints each outcome as a line of JSON.
 * Each open connection has one request under way at a time, and so have all new connections together, unless the job
 * has a rate.
 */
import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { createRandom, exponential } from '../../bench/weights/random.ts';

export interface TrafficJob {
  readonly url: string;
  /** For the Host header and for TLS. */
  readonly hostname?: string;
  /** PEM of the authority that signed the server's certificate. */
  readonly ca?: string;
  /** Connections that stay open. One that breaks is not replaced. @default 0 */
  readonly connections?: number;
  /** Connections that stay open without any request. @default 0 */
  readonly idle?: number;
  /** Also sends requests that each have a connection of their own. @default true */
  readonly hasNewConnections?: boolean;
  /** New connections arrive at random at this mean rate, however slow the responses are, as those of many users do. */
  readonly perSecond?: number;
  /** Jobs with the same seed have the same arrival times. @default 1 */
  readonly seed?: number;
}

export interface Outcome {
  /** The number of an open connection; undefined for a new one. */
  readonly connection: number | undefined;
  readonly milliseconds: number;
  /** The pod that responded. */
  readonly pod?: string;
  readonly error?: string;
}

/** TCP doubles its pauses: after 26 s without a response, it retransmits only at 51 s and 102 s. */
const responseLimitMs = 120_000;

const job: TrafficJob = JSON.parse(process.argv[2] ?? '');
const { Agent, get } = job.url.startsWith('https:') ? https : http;
let isStopping = false;
process.stdin.on('end', () => (isStopping = true));
// Any input ends it at once, without the outcomes of the requests under way.
process.stdin.on('data', () => process.exit());

function ask(agent: http.Agent | false, mustReuse: boolean): Promise<Pick<Outcome, 'pod' | 'error'>> {
  const { url, hostname, ca } = job;
  const options = {
    agent,
    ca,
    // A bound socket has a source port of its own. IPVS stalls if one is used for two VIPs of the same pod.
    ...(job.perSecond === undefined && { localAddress: url.includes('[') ? '::' : '0.0.0.0' }),
    ...(hostname !== undefined && { servername: hostname, headers: { host: hostname } }),
  };
  return new Promise((resolve) => {
    const fail = (error: NodeJS.ErrnoException): void =>
      resolve({ error: error.name === 'AbortError' ? 'no response' : (error.code ?? error.message) });
    const request = get(url, { ...options, signal: AbortSignal.timeout(responseLimitMs) }, (response) => {
      let body = '';
      response.on('data', (chunk: Buffer) => (body += chunk)).on('error', fail);
      response.on('end', () => {
        if (response.statusCode !== 200) resolve({ error: `status ${response.statusCode}` });
        else if (mustReuse && !request.reusedSocket) resolve({ error: 'closed between requests' });
        else resolve({ pod: body.split(' ')[0] ?? '' });
      });
    }).on('error', fail);
  });
}

async function report(
  connection: number | undefined,
  request: () => ReturnType<typeof ask>,
): Promise<Outcome> {
  const startMs = performance.now();
  const result = await request();
  const outcome = { connection, milliseconds: Math.round(performance.now() - startMs), ...result };
  console.log(JSON.stringify(outcome));
  return outcome;
}

async function arrive(perSecond: number): Promise<void> {
  const random = createRandom(job.seed ?? 1);
  for (let dueMs = performance.now(); !isStopping; dueMs += (1000 * exponential(random)) / perSecond) {
    await sleep(Math.max(0, dueMs - performance.now()));
    void report(undefined, () => ask(false, false));
  }
}

async function keepAsking(connection: number | undefined, onOutcome?: () => void): Promise<void> {
  const agent = connection !== undefined && new Agent({ keepAlive: true, maxSockets: 1 });
  for (let isFirst = true; !isStopping; isFirst = false) {
    const result = await report(connection, () => ask(agent, agent !== false && !isFirst));
    onOutcome?.();
    if (agent !== false && result.error !== undefined) break;
    await sleep(agent === false ? 400 : 1000);
  }
  if (agent !== false) agent.destroy();
}

for (let left = job.idle ?? 0; left > 0; left--) {
  const { hostname, port } = new URL(job.url);
  const socket = connect(Number(port || 80), hostname);
  await once(socket, 'connect');
  socket.on('error', () => {}).unref();
}

// One after another, so that a scheduler which counts established connections spreads them over the pods.
const clients: Promise<void>[] = [];
for (let number = 0; number < (job.connections ?? 0) && !isStopping; number++)
  await new Promise<void>((resolve) => void clients.push(keepAsking(number, resolve)));
if (job.perSecond !== undefined) clients.push(arrive(job.perSecond));
else if (job.hasNewConnections !== false) clients.push(keepAsking(undefined));
await Promise.all(clients);
process.stdin.destroy();

import assert from 'node:assert/strict';
import { createServer } from 'node:https';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { makeCertificate } from '../unit/lib/kube/certificates.ts';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { Eyes, configFlags, hasStatus, readStatus } from './director-eyes.ts';
import { labPool, realServer, virtualService } from './director-objects.ts';

/** A director without a cluster, and a real server that answers only who shows a certificate. */

const client = makeCertificate('probe');
const server = makeCertificate('server');
const https = createServer({ ...server, ca: client.cert, requestCert: true }, (_, response) =>
  response.end(),
);

let network: LabNetwork;
let sockets: LabSockets;
let director: LabDirector;
let eyes: Eyes;
let folder: string;

before(async () => {
  network = await layOutNetwork({ realServers: 1 });
  sockets = new LabSockets();
  const [host = assert.fail()] = network.realServers;
  await sockets.serve(host, 'TCP', 443, { onConnection: (socket) => https.emit('connection', socket) });
  folder = mkdtempSync(join(tmpdir(), 'certificates-'));
  const tls = { insecureSkipVerify: true, clientCertificateRef: { name: 'probe' } };
  director = new LabDirector(
    network.director,
    {
      'pool.yaml': labPool,
      'web.yaml': virtualService('web', network.vip4(0), {
        ports: [{ port: 443 }],
        healthCheck: { https: { tls } },
      }),
      'web-one.yaml': realServer('web', host.rip4),
    },
    configFlags({ certificateFolder: folder }),
  );
  await director.start();
  eyes = new Eyes(network.director);
});

after(async () => {
  await director.stop();
  sockets.close();
  eyes.close();
  await network.remove();
});

const problems = () => (hasStatus(director) ? readStatus(director).problems : []);

describe('a client certificate from files', () => {
  it('is asked for by name while it is missing, and its server does not serve', async () => {
    await until('the status names the folder', () =>
      problems().some(({ message }) => message.includes(`there is no folder ${folder}/default/probe`)),
    );
    assert.equal(eyes.weight(`TCP ${network.vip4(0)}:443`, '198.51.100.11:443'), undefined);
  });

  it('is shown to the server as soon as it is there', async () => {
    mkdirSync(join(folder, 'default/probe'), { recursive: true });
    writeFileSync(join(folder, 'default/probe/tls.crt'), client.cert);
    writeFileSync(join(folder, 'default/probe/tls.key'), client.key, { mode: 0o600 });
    await until(
      'the server serves',
      () => (eyes.weight(`TCP ${network.vip4(0)}:443`, '198.51.100.11:443') ?? 0) > 0,
    );
    await until('nothing is left to say', () => problems().length === 0);
  });
});

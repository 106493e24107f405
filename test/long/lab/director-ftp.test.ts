import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, suite, test } from 'node:test';
import { LabDirector } from '../../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../../lab/network.ts';
import { LabSockets } from '../../lab/sockets.ts';
import { sleep } from '../../kernel/director-eyes.ts';
import { file, labPool, realServer, virtualService } from '../../kernel/director-objects.ts';
import { iptables } from '../../kernel/planned-move.ts';
import { until } from '../../support/until.ts';

/** Passive FTP by NAT, with the kernel's helper `ip_vs_ftp`. */

const passivePorts = [35_001, 35_002, 35_003];
const hostPort = 10_250;
const stranger = '192.0.2.201';
const sockets = new LabSockets();
let network: LabNetwork;

before(async () => {
  network = await layOutNetwork({ realServers: 1 });
  const [server] = network.realServers;
  await network.client.ip([`addr add ${stranger}/24 dev eth0`]);
  await sockets.serve(network.director, 'TCP', hostPort);
  for (const port of passivePorts) await sockets.serve(server, 'TCP', port);
  const offers = passivePorts.values();
  await sockets.serve(server, 'TCP', 21, {
    onConnection: (socket) => {
      socket.write('220 ready\r\n');
      socket.on('data', (command) => {
        const port = offers.next().value ?? assert.fail();
        const numbers = [...server.rip4.split('.'), port >> 8, port & 255].join();
        socket.write(
          command.includes('EPSV')
            ? `229 Entering Extended Passive Mode (|||${port}|)\r\n`
            : `227 Entering Passive Mode (${numbers})\r\n`,
        );
      });
    },
  });
  const ftp = virtualService('ftp', network.vip4(0), { ports: [{ port: 21 }], persistence: {} });
  await new LabDirector(network.director, {
    'all.yaml': file(labPool, ftp, realServer('ftp', server.rip4)),
  }).start();
});
after(async () => {
  sockets.close();
  await network.remove();
});

async function enterPassiveMode(command: string): Promise<string> {
  const { socket } = await sockets.hold(network.client, network.vip4(0), 21, { from: network.client.ip4 });
  socket.write(`${command}\r\n`);
  return String(await once(socket, 'data'));
}

async function connect(port: number, from: string = network.client.ip4): Promise<string> {
  return (await sockets.ask(network.client, network.vip4(0), port, { from })).outcome;
}

async function untilRule(text: string): Promise<void> {
  await until(`the director has a rule with ${text}`, async () => {
    await sleep(1000);
    return (await network.director.check(['iptables-save'])).includes(text);
  });
}

suite('an FTP data connection', () => {
  test('is admitted after PASV, and only for the client that asked', async () => {
    await network.director.check(['modprobe', 'ip_vs_ftp']);
    await untilRule('--helper ftp');
    assert.equal(await connect(hostPort), 'ECONNREFUSED');
    assert.equal(await connect(passivePorts[0]), 'ECONNREFUSED');
    assert.match(await enterPassiveMode('PASV'), /\(192,0,2,150,/);
    assert.equal(await connect(passivePorts[0], stranger), 'ECONNREFUSED');
    assert.equal(await connect(passivePorts[0]), 'answered');
  });

  test('is admitted after EPSV', async () => {
    assert.equal(await connect(passivePorts[1]), 'ECONNREFUSED');
    await enterPassiveMode('EPSV');
    assert.equal(await connect(passivePorts[1]), 'answered');
  });

  test('passes a stateful firewall and the published ports of other programs', async () => {
    const { director } = network;
    for (const chain of ['INPUT', 'FORWARD']) {
      await iptables(director, `-A ${chain} -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT`);
      await iptables(director, `-P ${chain} DROP`);
    }
    await iptables(
      director,
      '-t nat -A PREROUTING -p tcp --dport 30000:40000 -j DNAT --to-destination 198.51.100.99',
    );
    await untilRule('-j LVS-EVADE');
    assert.equal(await connect(hostPort), 'ECONNREFUSED');
    assert.equal(await connect(passivePorts[2]), 'ECONNREFUSED');
    await enterPassiveMode('PASV');
    assert.equal(await connect(passivePorts[2]), 'answered');
  });
});

/** A DNS server on loopback. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import packet from 'dns-packet';

export async function startNameServer() {
  const socket = createSocket('udp4');
  const state = { records: new Map<string, readonly string[]>(), ttl: 1, isFailing: false };
  socket.on('message', (message, { port, address }) => {
    const { id, questions } = packet.decode(message);
    const [{ name, type }] = questions;
    const known = state.records.get(name);
    const answers = (state.isFailing ? [] : (known ?? []))
      .filter((data) => data.includes(':') === (type === 'AAAA'))
      .map((data) => ({ type, name, ttl: state.ttl, data }));
    const code = state.isFailing ? 2 : known === undefined ? 3 : 0;
    const flags = packet.RECURSION_AVAILABLE | code;
    socket.send(packet.encode({ id, type: 'response', flags, questions, answers }), port, address);
  });
  await once(socket.bind(0, '127.0.0.1'), 'listening');
  return { state, nameServers: [`127.0.0.1:${socket.address().port}`], close: () => socket.close() };
}

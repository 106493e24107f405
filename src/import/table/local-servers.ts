import { controlPorts } from '../../api/index.ts';
import type { IpAddress } from '../../base/index.ts';
import { changed, remark, type Note } from '../notes.ts';
import type { FittedService } from './fit-service.ts';

/** Adds notes about real servers that are directors. Only a running director could otherwise tell what it does to them. */
export function noteLocalServers(service: FittedService, directors: readonly IpAddress[]): FittedService {
  const notes: Note[] = [];
  const local = service.servers.filter(({ address }) => directors.includes(address));
  const direct = local.filter(({ forwarding }) => forwarding.method !== 'NAT').map(({ address }) => address);
  if (direct.length > 1) {
    const message = `The real servers ${direct.join(', ')} are directors. With DR and TUN, packets would loop between them, so the master sends no clients to the others.`;
    notes.push(changed(service.at, message));
  }
  for (const { at, address, port } of service.servers) {
    const ports = port === undefined ? service.ports : [{ port, endPort: undefined }];
    const control = controlPorts.find((one) =>
      ports.some((range) => range.port <= one && one <= (range.endPort ?? range.port)),
    );
    if (control === undefined) continue;
    const rule = `forwards nothing to its own port ${control}, which is a control port of hosts or clusters.`;
    if (directors.includes(address)) notes.push(changed(at, `${address} is a director, and ${rule}`));
    else if (directors.length === 0)
      notes.push(remark(at, `A director that is one of these servers ${rule}`));
  }
  return { ...service, notes: [...service.notes, ...notes] };
}

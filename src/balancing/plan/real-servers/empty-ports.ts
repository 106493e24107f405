import type { RejectionList } from '../rejections.ts';
import type { ServiceDraft, VirtualServiceDraft } from '../types.ts';

const mostNamed = 8;

/** Warns of the ports that refuse all clients while others have servers. A service without any has its own reason. */
export function warnOfEmptyPorts({ owner, services }: VirtualServiceDraft, warnings: RejectionList): void {
  const empty = services.filter((part) => !takesClients(part));
  if (empty.length === 0 || empty.length === services.length) return;
  const names = empty.flatMap(({ vip, ports }) =>
    ports.map(({ port, protocol }) => `port ${port}/${protocol} of ${vip}`),
  );
  const more = names.length > mostNamed ? ' and others' : '';
  warnings.warn({
    object: owner,
    path: ['spec', 'ports'],
    reason: 'PortWithoutServers',
    message:
      `No real server takes the clients of ${names.slice(0, mostNamed).join(', ')}${more}. A RealServer serves only ` +
      'the IP families of its servers, and if it lists ports, only those.',
  });
}

function takesClients({ service }: ServiceDraft): boolean {
  for (const { config, isSorry } of service.realServers.values())
    if (config.weight > 0 && !isSorry) return true;
  return false;
}

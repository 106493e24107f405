import type { RejectionList } from '../rejections.ts';
import type { ServicePlan, VirtualServicePlan } from '../types.ts';

const maxNamedPorts = 8;

/**
 * Warns of the ports that refuse all clients while other ports have servers. A service without any server is reported
 * elsewhere.
 */
export function warnOfEmptyPorts({ owner, services }: VirtualServicePlan, warnings: RejectionList): void {
  const empty = services.filter((part) => !takesClients(part));
  if (empty.length === 0 || empty.length === services.length) return;
  const names = empty.flatMap(({ vip, ports }) =>
    ports.map(({ port, protocol }) => `port ${port}/${protocol} of ${vip}`),
  );
  const more = names.length > maxNamedPorts ? ' and others' : '';
  warnings.warn({
    object: owner,
    path: ['spec', 'ports'],
    reason: 'PortWithoutServers',
    message:
      `No real server takes the clients of ${names.slice(0, maxNamedPorts).join(', ')}${more}. A RealServer serves only ` +
      'the IP families of its servers, and if it lists ports, only those.',
  });
}

function takesClients({ service }: ServicePlan): boolean {
  for (const { config, isSorry } of service.realServers.values())
    if (config.weight > 0 && !isSorry) return true;
  return false;
}

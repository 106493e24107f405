import { objectRefOf, type RealServerResource, type VirtualServiceResource } from '#api';
import type { ObjectProblem } from '../types.ts';

const mysqlPort = 3306;

/** Advises against checks that are valid, but do harm on a well-known port. */
export function adviseOnChecks(
  service: VirtualServiceResource,
  realServers: readonly RealServerResource[],
): readonly ObjectProblem[] {
  const isBlocking = ({
    healthCheck = service.spec.healthCheck,
    ports = [],
  }: Partial<RealServerResource['spec']>): boolean =>
    healthCheck?.tcp !== undefined &&
    (healthCheck.port === undefined
      ? [...ports, ...service.spec.ports].some(({ port }) => port === mysqlPort)
      : healthCheck.port === mysqlPort);
  const specs = realServers.length === 0 ? [{}] : realServers.map(({ spec }) => spec);
  if (!specs.some(isBlocking)) return [];
  const message =
    'MySQL and MariaDB count each tcp probe as a failed handshake, and block a backup director after ' +
    'max_connect_errors, so clients can fail after a failover. Make sure that the servers have skip_name_resolve.';
  return [
    { object: objectRefOf(service), path: ['spec', 'healthCheck'], reason: 'CheckMayBlockDirector', message },
  ];
}

/** Advises against checks that are valid, but do harm on a well-known port. */
import {
  objectRefOf,
  type HealthCheckSpec,
  type RealServerResource,
  type VirtualPort,
  type VirtualServiceResource,
} from '#api';
import type { Problem } from '#base';
import type { ObjectProblem } from '../types.ts';

type RealServerSettings = Partial<RealServerResource['spec']>;

export function adviseOnChecks(
  service: VirtualServiceResource,
  realServers: readonly RealServerResource[],
): readonly ObjectProblem[] {
  const specs: readonly RealServerSettings[] =
    realServers.length === 0 ? [{}] : realServers.map(({ spec }) => spec);
  const problems = specs.flatMap((spec) => {
    const { check: healthCheck, ports: servedPorts } = findCheckAndPorts(service, spec);
    if (healthCheck === undefined) return [];
    const portNumbers = [
      ...(spec.ports ?? []).map(({ port }) => port),
      ...servedPorts.flatMap(({ port, targetPort }) => [port, targetPort]),
    ];
    const probedPorts = service.spec.portGrouping === 'Together' ? servedPorts.slice(0, 1) : servedPorts;
    return (
      adviseOnMysql(healthCheck, portNumbers) ?? adviseOnTls(healthCheck, servedPorts, probedPorts) ?? []
    );
  });
  return [...new Map(problems.map((problem) => [problem.reason, problem])).values()].map((problem) => ({
    object: objectRefOf(service),
    path: ['spec', 'healthCheck'],
    ...problem,
  }));
}

/** Returns the check of a RealServer, and the virtual ports that it serves. */
export function findCheckAndPorts(
  service: VirtualServiceResource,
  { healthCheck = service.spec.healthCheck, ports = [], virtualServiceRef }: RealServerSettings,
): { readonly check: HealthCheckSpec | undefined; readonly ports: readonly VirtualPort[] } {
  const served = service.spec.ports.filter(
    ({ name }) =>
      (virtualServiceRef?.port ?? name) === name &&
      (ports.length === 0 || ports.some((serverPort) => (serverPort.name ?? name) === name)),
  );
  return { check: healthCheck, ports: served };
}

const mysqlPort = 3306;

function adviseOnMysql({ tcp, port }: HealthCheckSpec, portNumbers: readonly unknown[]): Problem | undefined {
  if (tcp === undefined || !(port === undefined ? portNumbers : [port]).includes(mysqlPort)) return undefined;
  const message =
    'MySQL and MariaDB count each tcp probe as a failed handshake, and block a backup director after ' +
    'max_connect_errors, so clients can fail after a failover. Make sure that the servers have skip_name_resolve.';
  return { reason: 'CheckMayBlockDirector', message };
}

const isTls = ({ port, name }: VirtualPort): boolean => port === 443 || port === 8443 || name === 'https';
const isPlain = ({ port, name }: VirtualPort): boolean => port === 80 || port === 8080 || name === 'http';

/** Warns of an `http` check that also probes an HTTPS port, or the reverse. */
function adviseOnTls(
  check: HealthCheckSpec,
  served: readonly VirtualPort[],
  probed: readonly VirtualPort[],
): Problem | undefined {
  if (check.port !== undefined || (check.http ?? check.https) === undefined) return undefined;
  const [type, isCheckProtocol, isOtherProtocol] =
    check.http === undefined ? ['https', isTls, isPlain] : ['http', isPlain, isTls];
  const mismatchedPort = probed.find(
    (virtualPort) =>
      virtualPort.protocol === 'TCP' && isOtherProtocol(virtualPort) && !isCheckProtocol(virtualPort),
  );
  if (mismatchedPort === undefined || !served.some(isCheckProtocol)) return undefined;
  const message =
    `The ${type} check also probes the servers of port ${mismatchedPort.port}, which get no clients unless they speak ${type}. ` +
    `Write the port on which the servers speak ${type} into healthCheck.port.`;
  return { reason: 'HealthCheckPort', message };
}

/** The objects that a user, and in a cluster the controller, writes for a world. */
import { ownObject } from '../support/objects.ts';
import {
  backupMachine,
  checkPort,
  nodeAddress,
  ports,
  serverAddress,
  vipAddress,
  type Server,
  type Service,
  type World,
} from './world.ts';

const inNamespace = (kind: string, name: string, spec: object) =>
  ownObject(kind, name, spec, { namespace: 'default' });

/** In the order in which Helm creates them. */
export function listObjects(world: World) {
  const pool = ownObject('AddressPool', 'all', {
    addresses: [`${vipAddress(world, world.isPoolShrunk ? 105 : 100)}-${vipAddress(world, 110)}`],
    namespaces: ['*'],
    realServerCIDRs: ['192.0.2.0/24'],
    announce: world.isRouted ? { routed: {} } : { l2: {} },
  });
  return [
    pool,
    ...world.services.flatMap((service) => [virtualService(world, service), ...realServers(world, service)]),
  ];
}

function virtualService(world: World, service: Service) {
  const { name, method, backup, hasCheck, isRejected } = service;
  const ip = vipAddress(world, service.vip);
  const sorryServers = {
    SorryServer: { addresses: [nodeAddress(backupMachine)] },
    Master: { addresses: [ip], forwarding: { method: 'DR' }, healthCheck: { none: {} } },
  };
  return inNamespace('VirtualService', name, {
    addresses: [{ ip }, ...(isRejected ? [{ ip: '203.0.113.99' }] : [])],
    ports: service.ports.map((port) => ({ name: port, ...ports[port] })),
    portGrouping: service.isTogether ? 'Together' : 'Separate',
    forwarding: method === 'Local' ? { method: 'DR', deliverTo: 'Node' } : { method },
    ...(hasCheck && { healthCheck: { http: {}, port: checkPort, ...service.check } }),
    ...(backup in sorryServers && { sorryServer: sorryServers[backup] }),
    ...service.spec,
  });
}

function realServers(world: World, service: Service) {
  const { name, kind, servers, backup, hasNamelessTarget } = service;
  const targets = hasNamelessTarget ? [{ port: 8080 }] : [];
  const write = (suffix: string | number, spec: object, endpoints: readonly object[]) => {
    const realServerName = `${name}-${suffix}`;
    const slice = { virtualServiceName: name, realServerName, ports: targets, endpoints };
    return [
      inNamespace('RealServer', realServerName, { virtualServiceRef: { name }, ports: targets, ...spec }),
      ...(world.isCluster ? [inNamespace('RealServerSlice', `${realServerName}-1`, slice)] : []),
    ];
  };
  const machine = ({ machine: number, weight, state }: Server) => {
    const address = nodeAddress(number);
    const spec = { addresses: [address], weight, state: state === 'Drained' ? state : 'Enabled' };
    return write(number, spec, [{ address, phase: 'Serving' }]);
  };
  const pods = () => {
    const drainedAddresses = servers.flatMap((one) =>
      one.state === 'Drained' ? serverAddress(service, one.machine) : [],
    );
    const spec = { podSelector: { matchLabels: { app: name } }, drainedAddresses };
    return write(
      'pods',
      spec,
      servers.map((one, index) => endpointOf(service, one, index)),
    );
  };
  const standby = () => {
    const address = nodeAddress(backupMachine);
    const spec = {
      addresses: [address],
      backup: true,
      ...(backup === 'Unchecked' && { healthCheck: { none: {} } }),
    };
    return write('backup', spec, [{ address, phase: 'Draining', backup: true }]);
  };
  return [
    ...(kind === 'Machines' ? servers.flatMap(machine) : pods()),
    ...(backup === 'RealServer' || backup === 'Unchecked' ? standby() : []),
  ];
}

function endpointOf(service: Service, { machine, state, deadlineMs }: Server, index: number) {
  const phases = {
    Unready: { phase: 'Draining', notReady: true },
    Terminating: { phase: 'Draining', lastResort: true, deadline: new Date(deadlineMs ?? 0).toISOString() },
  };
  return {
    address: serverAddress(service, machine),
    podUID: `pod-${machine}`,
    nodeName: `n${machine}`,
    ...(index === 0 && service.advisedWeight && { advisedWeight: service.advisedWeight }),
    ...(phases[state] ?? { phase: 'Serving' }),
  };
}

/** Draws the events that all seeds have: failures, edits of a service, restarts and mishaps. */
import type { Dice } from './dice.ts';
import { drawSpec, isOnDirectors, listMethods } from './draw-world.ts';
import { backupMachine, isDirect, siteMachines, type Event, type Service, type World } from './world.ts';

export type Kind = (dice: Dice, world: World, service: Service) => Event | readonly Event[] | undefined;

const failMachine = (dice: Dice, _: World, { servers, backup }: Service): Event | undefined => {
  const machine = backup && dice.is(15) ? backupMachine : dice.pick(servers)?.machine;
  const kinds = ['Refusing', 'Declining', 'Closed', ...(machine > 2 ? ['Silent'] : [])];
  return machine && { machines: [machine], become: dice.pick(kinds) };
};

const mendMachines: Kind = (_, { conditions }) => {
  const machines = Object.keys(conditions).map(Number);
  return machines.some((one) => conditions[one] !== 'Up') ? { machines, become: 'Up' } : undefined;
};

const flap: Kind = (dice, world, service) => {
  const failure = failMachine(dice, world, service);
  const recovery = failure && { ...failure, become: 'Up' };
  return failure && (dice.is(30) ? [failure, recovery, failure, recovery] : [failure, recovery]);
};

const loseSite: Kind = () => ({ machines: siteMachines, become: 'Silent' });

const changeServer: Kind = (dice, _, { name, servers, kind }) => {
  const server = dice.pick(servers.filter(({ state }) => state !== 'Terminating'));
  if (server === undefined) return undefined;
  const states = kind === 'Machines' ? ['Drained'] : ['Drained', 'Unready', 'Unready', 'Terminating'];
  const state = server.state === 'Serving' ? dice.pick(states) : 'Serving';
  return { service: name, server: { ...server, state } };
};

const changeWeight: Kind = (dice, _, { name, servers, kind, spec }) => {
  if (spec.weightPolicy) return { service: name, edit: { advisedWeight: dice.pick([40, 250]) } };
  const server = dice.pick(servers);
  if (kind !== 'Machines' || server === undefined) return undefined;
  return { service: name, server: { ...server, weight: server.weight === 100 ? dice.pick([0, 50]) : 100 } };
};

const addServer: Kind = (dice, _, { name, servers }) => {
  const machine = dice.pick(siteMachines.filter((one) => servers.every((server) => server.machine !== one)));
  return machine && { service: name, server: { machine, weight: 100, state: 'Serving' } };
};

const removeServer: Kind = (dice, _, { name, servers }) =>
  servers.length === 0 ? undefined : { service: name, remove: dice.pick(servers).machine };

const replaceServers: Kind = (_dice, _world, { name, servers }) => {
  const others = siteMachines.filter((one) => servers.every(({ machine }) => machine !== one));
  const next = others.map((machine) => ({ machine, weight: 100, state: 'Serving' }));
  return next.length === 0 ? undefined : { service: name, edit: { servers: next } };
};

/** The pod on a director turns unready, and its sidecar ends. */
const stopHostPod: Kind = (dice, _, service) => {
  const server = dice.pick(
    service.servers.filter(({ machine, state }) => machine <= 2 && state === 'Serving'),
  );
  if (server === undefined || service.kind !== 'HostPods' || !isDirect(service)) return undefined;
  const { machine: director } = server;
  const sidecar = (hasSidecar: boolean) => ({ director, set: { hasSidecar } });
  const pod = (state: string) => ({ service: service.name, server: { ...server, state } });
  const stop = [pod(dice.pick(['Unready', 'Terminating'])), sidecar(false)];
  return dice.is(50) ? stop : [...stop, sidecar(true), pod('Serving')];
};

const changeMethod: Kind = (dice, _, service) => {
  const method = dice.pick(listMethods(service.kind).filter((one) => one !== service.method));
  const isFixed =
    service.ports.includes('ftp') || service.hasNamelessTarget || (method === 'Local' && service.backup);
  return isFixed ? undefined : { service: service.name, edit: { method } };
};

const regroup: Kind = (_dice, _world, { name, isTogether, ports, hasNamelessTarget }) =>
  ports.includes('rtp') || ports.includes('ftp') || hasNamelessTarget
    ? undefined
    : { service: name, edit: { isTogether: !isTogether } };

const changePorts: Kind = (dice, { services }, { name, vip, ports, hasNamelessTarget, isTogether }) => {
  if (ports.length > 1 && dice.is(50)) return { service: name, edit: { ports: ports.slice(0, -1) } };
  const used = services.flatMap((one) => (one.vip === vip ? one.ports : []));
  const added = dice.pick(['http', 'https', 'dns'].filter((one) => !used.includes(one)));
  if (added === undefined || ports.includes('ftp') || (hasNamelessTarget && isTogether)) return undefined;
  return { service: name, edit: { ports: [...ports, added] } };
};

export const isPlain = ({ hasNamelessTarget, ports, isRejected }: Service): boolean =>
  !hasNamelessTarget && !ports.includes('ftp') && !isRejected;

const movePort: Kind = (dice, { services }, service) => {
  const successor = services.find((one) => one !== service && one.vip === service.vip);
  const move = dice.pick(service.ports.filter((name) => name !== 'rtp'));
  if (successor === undefined || service.ports.length < 2 || ![service, successor].every(isPlain))
    return undefined;
  return { service: service.name, move, to: successor.name };
};

const rename: Kind = (_dice, _world, { name, isRejected }) =>
  isRejected ? undefined : { service: name, edit: { name: `${name}x` } };

const changeSettings: Kind = (dice, _, service) => ({
  service: service.name,
  edit: { spec: drawSpec(dice, service) },
});

const mistype: Kind = (dice, _, { name }) => [
  { service: name, edit: { isRejected: true } },
  dice.is(50) ? { director: 1, restart: 'Quick' } : { mishap: 'None' },
  { service: name, edit: { isRejected: false } },
];

const changeDirector: Kind = (dice, { directors, isCluster, services }) => {
  if (directors.length === 1 && isCluster && dice.is(40)) return { director: 2, set: {} };
  const director = directors.length === 1 ? 1 : dice.pick([1, 2]);
  const canLeave =
    directors.length === 2 && directors.every(({ isOn }) => isOn) && !services.some(isOnDirectors);
  const flag = dice.pick(['isDrained', 'isCutOff', 'isCutOff', ...(canLeave ? ['isOn'] : [])]);
  const now = directors[director - 1];
  const value = !now[flag] && (flag === 'isCutOff' && dice.is(40) ? 'Wholly' : true);
  return { director, set: now.isOn ? { [flag]: value } : { isOn: true } };
};

const restart: Kind = (dice, { directors, isCluster }) => ({
  director: directors.length === 1 ? 1 : dice.pick([1, 2]),
  restart: isCluster && dice.is(30) ? 'WithoutApi' : 'Quick',
});

const haveMishap: Kind = (dice, { isCluster, directors }) =>
  dice.pick([
    { director: directors.length, meddle: 'Once' },
    { director: directors.length, meddle: 'Rival' },
    { mishap: 'IptablesFails' },
    isCluster ? { mishap: 'EmptyList' } : undefined,
  ]);

export const eventKinds: readonly Kind[] = [
  [failMachine, failMachine, failMachine, mendMachines, mendMachines, flap, loseSite],
  [
    changeServer,
    changeServer,
    changeServer,
    changeWeight,
    changeWeight,
    addServer,
    removeServer,
    replaceServers,
  ],
  [
    stopHostPod,
    stopHostPod,
    stopHostPod,
    changeMethod,
    changeMethod,
    regroup,
    changePorts,
    movePort,
    movePort,
  ],
  [
    rename,
    changeSettings,
    mistype,
    changeDirector,
    changeDirector,
    changeDirector,
    restart,
    restart,
    haveMishap,
  ],
].flat();

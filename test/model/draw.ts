/** Draws a history from a seed. Any edit of this file changes what the seeds stand for, and so the record. */
import { createHash } from 'node:crypto';
import {
  applyEvent,
  backupMachine,
  isDirect,
  siteMachines,
  usualDirector,
  type Event,
  type History,
  type PortName,
  type Service,
  type Step,
  type World,
} from './world.ts';

class Dice {
  #state: number;

  constructor(seed: number) {
    this.#state = createHash('sha256').update(String(seed)).digest().readUInt32LE(0) || 1;
  }

  /** xorshift32 */
  next(): number {
    this.#state ^= this.#state << 13;
    this.#state ^= this.#state >>> 17;
    this.#state ^= this.#state << 5;
    return (this.#state >>> 0) / 2 ** 32;
  }

  is(percent: number): boolean {
    return 100 * this.next() < percent;
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.next() * items.length)];
  }
}

const portSets: readonly (readonly PortName[])[] = [
  ['http'],
  ['http'],
  ['http', 'https'],
  ['http', 'https'],
  ['dns'],
  ['sip', 'rtp'],
  ['https', 'dns'],
  ['ftp'],
];

export function drawHistory(seed: number): History {
  const dice = new Dice(seed);
  const first = drawWorld(dice);
  const steps: Step[] = [];
  let world = first;
  for (const count = dice.pick([2, 3, 3, 4]); steps.length < count;) {
    const events = dice.pick(eventKinds)(dice, world, dice.pick(world.services));
    for (const event of [events ?? []].flat()) {
      world = applyEvent(world, event);
      const wait = dice.pick(['Settle', 'Settle', 'Settle', 'Settle', 'Settle', 'Long', 0, 1, 3] as const);
      // The controller must accept a name or a port before the next edit can build on it.
      const isClaim = 'move' in event || event.edit?.name !== undefined;
      steps.push({ event, wait: isClaim && wait < 3 ? 3 : wait, isBusy: dice.is(60) });
    }
  }
  const last = steps.pop();
  steps.push({ ...last, wait: dice.is(30) ? 'Long' : 'Settle' });
  // The recorded seeds keep their pool, so that their tables still compare with those of 0.6.0.
  return { world: first, steps: seed > 200 && seed % 10 === 6 ? shrinkPool(steps) : steps };
}

/** The pool shrinks after the last rename or new host, because neither gets a VIP outside the pools. */
function shrinkPool(steps: readonly Step[]): readonly Step[] {
  const at =
    1 + steps.findLastIndex(({ event }) => event.edit?.name !== undefined || event.set?.isOn === true);
  const settle = (mishap: 'None' | 'PoolShrinks'): Step => ({
    event: { mishap },
    wait: 'Settle',
    isBusy: true,
  });
  return steps.toSpliced(at, 0, settle('None'), settle('PoolShrinks'));
}

function drawWorld(dice: Dice): World {
  const isCluster = dice.is(55);
  const world: World = {
    isCluster,
    isRouted: dice.is(12),
    isVipTaken: dice.is(3),
    directors: dice.is(45) ? [usualDirector, usualDirector] : [usualDirector],
    services: [],
    conditions: {},
  };
  const first = drawService(dice, world, 'a', 101, dice.pick(portSets));
  if (dice.is(40)) return { ...world, services: [first] };
  const free = portSets.filter((set) => set.every((name) => !first.ports.includes(name)));
  const isSharing = dice.is(35) && first.backup !== 'Master' && !isOnDirectors(first);
  const second = drawService(dice, world, 'b', isSharing ? 101 : 102, dice.pick(isSharing ? free : portSets));
  return { ...world, services: [first, second] };
}

const isOnDirectors = ({ servers }: Service): boolean => servers.some(({ machine }) => machine <= 2);

function drawService(
  dice: Dice,
  world: World,
  name: string,
  vip: number,
  ports: readonly PortName[],
): Service {
  const isFtp = ports.includes('ftp');
  const kind = world.isCluster && !isFtp ? dice.pick(['Machines', 'Pods', 'Pods', 'HostPods']) : 'Machines';
  const method = isFtp ? 'NAT' : dice.pick(listMethods(kind));
  const isSecondOnVip = name === 'b' && vip === 101;
  const usesDirectors = !isSecondOnVip && !isFtp && world.directors.length === 2;
  const machines =
    usesDirectors && dice.is(kind === 'HostPods' ? 75 : 20)
      ? dice.pick([
          [1, 2],
          [1, 2],
          [1, 2, 3],
          [1, 3],
        ])
      : dice.pick([[3], [3, 4], [3, 4, 5], [3, 4, 5], [4, 5, 6]]);
  const hasCheck = dice.is(80);
  const mayBeMaster = !world.isCluster && !world.isRouted && !isSecondOnVip && !isFtp && machines[0] > 2;
  const backups = [
    'RealServer',
    'RealServer',
    'Unchecked',
    'SorryServer',
    ...(mayBeMaster ? ['Master'] : []),
  ];
  const backup = method !== 'Local' && dice.is(40) ? dice.pick(backups) : undefined;
  const service: Service = {
    name,
    vip,
    ports,
    isTogether: ports.includes('rtp') || (!isFtp && dice.is(30)),
    method,
    kind,
    servers: machines.map((machine) => ({ machine, weight: 100, state: 'Serving' })),
    ...(backup && { backup }),
    hasCheck,
    spec: {},
    check: {
      ...(dice.is(15) && { initialState: 'Up' }),
      ...(dice.is(15) && { flapDamping: false }),
    },
    ...(method === 'NAT' && ports.join() === 'http' && dice.is(25) && { hasNamelessTarget: true }),
  };
  return { ...service, spec: drawSpec(dice, service) };
}

const listMethods = (kind: Service['kind']) =>
  kind === 'Pods'
    ? ['NAT', 'NAT', 'Local']
    : kind === 'HostPods'
      ? ['NAT', 'DR', 'DR', 'TUN']
      : ['NAT', 'NAT', 'DR', 'TUN'];

function drawSpec(dice: Dice, { hasCheck, backup, kind, ports }: Service): Service['spec'] {
  const scheduler = dice.pick(['wlc', 'wlc', 'wlc', 'wlc', 'wrr', 'wrr', 'sh', 'mh', 'dh']);
  const isWeighted = scheduler.startsWith('w');
  const drain = {
    ...(dice.is(ports.includes('rtp') ? 80 : 35) && { udpSeconds: 100 }),
    ...(dice.is(25) && { timeoutSeconds: 120 }),
  };
  const hasQuorum = hasCheck && dice.is(20);
  return {
    scheduler,
    drain,
    ...(hasCheck && dice.is(20) && { onFailure: 'Remove' }),
    ...(hasQuorum && { quorum: { minimum: 2 } }),
    ...(hasCheck && !hasQuorum && backup === undefined && dice.is(12) && { panicThresholdPercent: 50 }),
    ...(isWeighted && dice.is(12) && { slowStart: { durationSeconds: 20 } }),
    ...(isWeighted && kind !== 'Machines' && dice.is(20) && { weightPolicy: { type: 'CPULimit' } }),
    ...(dice.is(15) && { persistence: { timeoutSeconds: 60 } }),
    ...(dice.is(10) && { sourceRanges: ['203.0.113.0/24'] }),
  };
}

type Kind = (dice: Dice, world: World, service: Service) => Event | readonly Event[] | undefined;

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

const movePort: Kind = (dice, { services }, service) => {
  const heir = services.find((one) => one !== service && one.vip === service.vip);
  const move = dice.pick(service.ports.filter((name) => name !== 'rtp'));
  const isPlain = (one: Service) => !one.hasNamelessTarget && !one.ports.includes('ftp') && !one.isRejected;
  if (heir === undefined || service.ports.length < 2 || ![service, heir].every(isPlain)) return undefined;
  return { service: service.name, move, to: heir.name };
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

const eventKinds: readonly Kind[] = [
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

/** Draws the further events of the lifecycle seeds: services come, go, split and move, and a firewall drops checks. */
import type { Dice } from './dice.ts';
import { isPlain, type Kind } from './draw-events.ts';
import { drawService, mayShareVip, portSets } from './draw-world.ts';
import { clientRange, vips, type Event, type Service, type World } from './world.ts';

/** The digits sort before the names with which a world begins. */
const names = ['0', '1', 'a', 'b', 'c'];
const maxServices = 3;

const drawName = (dice: Dice, { services }: World): string =>
  dice.pick(names.filter((name) => services.every((service) => !service.name.startsWith(name))));

/** Whether the ports are free on the VIP, which may just have been released. */
const hasRoom = ({ services }: World, vip: number, ports: Service['ports']): boolean =>
  services.every(
    (other) =>
      other.vip !== vip || (mayShareVip(other) && ports.every((port) => !other.ports.includes(port))),
  );

/** The rules of a new service with source ranges often cannot be written at first. */
export function createService(dice: Dice, world: World): Event | readonly Event[] | undefined {
  const [vip, ports] = [dice.pick(vips), dice.pick(portSets)];
  if (world.services.length >= maxServices || !hasRoom(world, vip, ports)) return undefined;
  const service = drawService(dice, world, drawName(dice, world), vip, ports);
  if (dice.is(50)) return { create: service };
  const create = { ...service, spec: { ...service.spec, sourceRanges: [clientRange] } };
  return dice.is(70) ? [{ mishap: 'IptablesFails' }, { create }] : { create };
}

const deleteService: Kind = (_dice, _world, { name }) => ({ service: name, delete: true });

const renameService: Kind = (dice, world, { name }) => ({
  service: name,
  edit: { name: drawName(dice, world) },
});

const changeVip: Kind = (dice, world, service) => {
  const vip = dice.pick(vips);
  const isFree = world.services.every((other) => other.vip !== vip);
  return isFree || (mayShareVip(service) && hasRoom(world, vip, service.ports))
    ? { service: service.name, edit: { vip } }
    : undefined;
};

const splitPort: Kind = (dice, world, service) => {
  const canSplit = service.ports.length > 1 && isPlain(service) && mayShareVip(service);
  if (!canSplit || world.services.length >= maxServices) return undefined;
  const move = dice.pick(service.ports.filter((port) => port !== 'rtp'));
  const servers = [5, 6].map((machine) => ({ machine, weight: 100, state: 'Serving' }));
  return { service: service.name, move, to: drawName(dice, world), split: dice.is(70) ? { servers } : {} };
};

const toggleRanges: Kind = (_dice, _world, { name, spec: { sourceRanges, ...spec } }) => ({
  service: name,
  edit: { spec: sourceRanges === undefined ? { ...spec, sourceRanges: [clientRange] } : spec },
});

/** One director is drained while the checks of the other, or of both, are dropped. */
const dropChecks: Kind = (dice, { directors, services }) => {
  const isPair = directors.length === 2 && directors.every(({ isOn }) => isOn);
  if (!isPair || services.filter(({ hasCheck }) => hasCheck).length < 2) return undefined;
  const drained = dice.pick([1, 2]);
  const drain = { director: drained, set: { isDrained: true } };
  const drops = [3 - drained, ...(dice.is(40) ? [drained] : [])].map((director) => ({
    director,
    set: { isCutOff: 'FromChecks' },
  }));
  return dice.is(50) ? [drain, ...drops] : [...drops, drain];
};

export const lifecycleKinds: readonly Kind[] = [
  [createService, createService, createService, deleteService, deleteService, renameService],
  [changeVip, changeVip, splitPort, splitPort, splitPort, splitPort, toggleRanges, dropChecks, dropChecks],
].flat();

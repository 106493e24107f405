/** Draws what the backlog seeds add: services under `wrr`, and connections that pile up on a machine. */
import type { Dice } from './dice.ts';
import type { Step, World } from './world.ts';

/** Most services get `wrr`, and some of those turn the damper off. Short connections come from the start. */
export function withRoundRobin(dice: Dice, world: World): World {
  const services = world.services.map((service) => {
    const off = dice.is(15) && { slowStart: { durationSeconds: 0 } };
    return dice.is(85) ? { ...service, spec: { ...service.spec, scheduler: 'wrr', ...off } } : service;
  });
  return { ...world, services, backlog: 0 };
}

/** A backlog begins before one of the steps, and may end after the last. */
export function withBacklog(dice: Dice, { services }: World, steps: readonly Step[]): readonly Step[] {
  const step = (backlog: number, wait: Step['wait']): Step => ({
    event: { mishap: 'None', backlog },
    wait,
    isBusy: true,
  });
  const begin = step(dice.pick(services[0].servers).machine, dice.pick([3, 20, 20]));
  const at = dice.pick([0, 0, 1, steps.length - 1]);
  const end = dice.is(30) ? [step(0, 310), step(0, 'Settle')] : [];
  return [...steps.toSpliced(at, 0, begin), ...end];
}

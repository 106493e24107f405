/** Draws a history from a seed. An edit of what is drawn changes what the seeds stand for, and so the record. */
import { Dice } from './dice.ts';
import { withBacklog, withRoundRobin } from './draw-backlogs.ts';
import { eventKinds } from './draw-events.ts';
import { createService, lifecycleKinds } from './draw-lifecycle.ts';
import { drawWorld } from './draw-world.ts';
import { applyEvent, type Event, type History, type Step, type World } from './world.ts';

/** From this seed on, half of the events come from `draw-lifecycle.ts`. */
export const firstLifecycleSeed = 1_000_001;
/** From this seed on, a history has what `draw-backlogs.ts` adds instead. */
export const firstBacklogSeed = 2_000_001;

export function drawHistory(seed: number): History {
  const dice = new Dice(seed);
  const hasBacklog = seed >= firstBacklogSeed;
  const first = hasBacklog ? withRoundRobin(dice, drawWorld(dice)) : drawWorld(dice);
  const steps: Step[] = [];
  let world = first;
  for (const count = dice.pick([2, 3, 3, 4]); steps.length < count;) {
    for (const event of drawEvents(dice, world, seed >= firstLifecycleSeed && !hasBacklog)) {
      const isClaim = claimsAddress(event);
      world = applyEvent(world, event);
      const wait = dice.pick(['Settle', 'Settle', 'Settle', 'Settle', 'Settle', 'Long', 0, 1, 3] as const);
      // The controller must accept a name or a port before the next edit can build on it.
      steps.push({ event, wait: isClaim && wait < 3 ? 3 : wait, isBusy: dice.is(60) });
    }
  }
  const last = steps.pop();
  steps.push({ ...last, wait: dice.is(30) ? 'Long' : 'Settle' });
  if (hasBacklog) return { world: first, steps: withBacklog(dice, first, steps) };
  // The recorded seeds keep their pool, so that their tables still compare with those of 0.6.0.
  return { world: first, steps: seed > 200 && seed % 10 === 6 ? shrinkPool(steps) : steps };
}

function drawEvents(dice: Dice, world: World, hasLifecycle: boolean): readonly Event[] {
  const kinds = hasLifecycle && dice.is(50) ? lifecycleKinds : eventKinds;
  const kind = world.services.length === 0 ? createService : dice.pick(kinds);
  return [kind(dice, world, dice.pick(world.services)) ?? []].flat();
}

const claimsAddress = (event: Event): boolean =>
  'move' in event || 'create' in event || event.edit?.name !== undefined || event.edit?.vip !== undefined;

/** The pool shrinks after the last new name, VIP or host, because none of them gets a VIP outside the pools. */
function shrinkPool(steps: readonly Step[]): readonly Step[] {
  const at = 1 + steps.findLastIndex(({ event }) => needsPool(event));
  const settle = (mishap: 'None' | 'PoolShrinks'): Step => ({
    event: { mishap },
    wait: 'Settle',
    isBusy: true,
  });
  return steps.toSpliced(at, 0, settle('None'), settle('PoolShrinks'));
}

const needsPool = (event: Event): boolean =>
  event.set?.isOn === true || ('move' in event ? event.split !== undefined : claimsAddress(event));

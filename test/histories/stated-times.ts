/** How long the manual says that each event may take to have its effect. The laws are judged only afterwards. */
import { parseFault, type Event, type World } from './history.ts';

export const healthCheck = { tcp: {}, intervalSeconds: 1, timeoutSeconds: 1, failureThreshold: 2 };

/** From "Detection time" in docs/reference/health-checks.md. */
const serverDown = healthCheck.failureThreshold * healthCheck.intervalSeconds + healthCheck.timeoutSeconds;
const serverUp = 2 * healthCheck.intervalSeconds;

/** From "What happens on a failure" in docs/reference/failover.md and docs/reference/bgp.md. */
const takeover = 1;
const move = 2;
const splitBrainEnds = 3;
const handover = healthCheck.intervalSeconds + 4;
const processDown = 15 + move;
/** A drained director serves for this long, so that another can take over. */
const drain = 5;
/** A process that has just started probes its VIPs and its servers, and joins the election. */
export const startSeconds = serverDown + handover;
const preemption = 60;
/** The longest pause before a failed watch is tried again. */
const watchBackoff = 30;
/** The routed master withdraws a VIP only once another director has been elected, and has had time to announce it. */
const routedMasterYields = 10;

/** The status is written a second after a change, and all hosts of the lab share one processor. */
export const slackSeconds = 2;

/** @param world as it is after the event */
export function statedSeconds(event: Event, world: World): number {
  const mustWithdraw =
    world.isRouted('web') && world.directors.some((one) => world.has(one, 'without servers'));
  return Math.max(secondsOf(event), mustWithdraw ? serverDown + routedMasterYields : 0);
}

function secondsOf(event: Event): number {
  if ('wait' in event) return preemption + move;
  if ('restart' in event) return 0;
  if ('edit' in event || 'pools' in event) return 3;
  if ('toggle' in event) return serverDown + 1;
  if ('killKeepalived' in event) return takeover + move;
  if ('reboot' in event) return startSeconds;
  const [fault, index] = 'begin' in event ? [event.begin, 0] : [event.end, 1];
  const [untilNoticed, untilHealed] = {
    off: [takeover, startSeconds],
    killed: [processDown, startSeconds],
    frozen: [takeover, serverDown + handover],
    drained: [drain, move],
    unplugged: [takeover, splitBrainEnds],
    'second uplink down': [move, move],
    'second switch off': [move, move],
    'without servers': [serverDown + handover, serverUp + handover],
    'cut off': [0, watchBackoff],
    down: [serverDown, serverUp],
    partition: [takeover, splitBrainEnds],
  }[parseFault(fault).kind] as [number, number];
  return index === 0 ? untilNoticed : untilHealed;
}

import type { Situation } from './application.ts';
import type { Pod, PodTraits } from './pod.ts';

const equalPods = (length: number): readonly PodTraits[] => Array.from({ length }, () => ({}));

/** Every 30 seconds a new pod is ready, and an old one terminates two seconds later. */
function rollout(traits: PodTraits): Situation {
  return {
    pods: equalPods(4),
    perSecond: 70,
    seconds: 150,
    act(second, application) {
      const turn = Math.floor(second / 30);
      if (turn >= Math.min(4, application.situation.pods.length)) return;
      if (second % 30 === 0) application.addPod(traits);
      if (second % 30 === 2) application.change(turn, { isReady: false, isTerminating: true });
    },
  };
}

/** The last of four pods has a RealServer of its own, whose weight is edited. */
function editWeight(from: number, to: number): Situation {
  return {
    pods: [...equalPods(3), { group: 1 }],
    weights: [100, from],
    perSecond: 100,
    seconds: 150,
    act(_second, application) {
      application.weights = [100, to];
    },
  };
}

/** The first pod fails in second 5. The other times count from then. */
function fault(
  state: Pod['state'],
  { unreadyAfter = Infinity, backAfter = Infinity },
): Pick<Situation, 'seconds' | 'act'> {
  return {
    seconds: 60,
    act(second, application) {
      if (second === 5) application.change(0, { state });
      if (second === 5 + unreadyAfter) application.change(0, { isReady: false });
      if (second === 5 + backAfter) application.change(0, { state: 'Serving', isReady: true });
    },
  };
}

const crash = fault('Crashed', { unreadyAfter: 2, backAfter: 20 });
/** Both are at 40 % load, with slow requests. */
const tenPods = { pods: equalPods(10), perSecond: 20, requestMs: 200 };
const fiftyPods = { pods: equalPods(50), perSecond: 50, requestMs: 400, idle: 500 };

/** The events of an ordinary day. A warm pod can serve 50 requests a second. */
const events = {
  steady: { pods: equalPods(4), perSecond: 100, seconds: 120 },
  'scale-up': {
    pods: equalPods(3),
    perSecond: 60,
    seconds: 135,
    act(second, application) {
      if (second === 0) application.addPod({ isCold: true });
    },
  },
  overload: {
    pods: equalPods(2),
    perSecond: 70,
    seconds: 60,
    act(second, application) {
      application.perSecond = 110;
      if (second === 10 || second === 11) application.addPod();
    },
  },
  rollout: rollout({}),
  'cold-rollout': rollout({ isCold: true }),
  'crash-loop': {
    pods: equalPods(3),
    perSecond: 50,
    seconds: 150,
    act(second, application) {
      if (second % 50 === 0) application.change(0, { state: 'Crashed' });
      if (second % 50 === 2) application.change(0, { isReady: false });
      if (second % 50 === 30) application.change(0, { state: 'Serving', isReady: true });
    },
  },
  'fails-fast': {
    pods: equalPods(3),
    perSecond: 50,
    seconds: 60,
    act(second, application) {
      if (second > 0) return;
      application.addPod();
      application.change(3, { state: 'Failing' });
    },
  },
  'most-fail': {
    pods: equalPods(6),
    perSecond: 30,
    seconds: 90,
    ports: [80, 443],
    checksFailAt: 20,
    act(_second, application) {
      for (const index of [0, 1, 2, 3]) application.change(index, { state: 'Sick' });
    },
  },
  'slow-pod': { pods: [{}, {}, { cost: 3 }], perSecond: 70, seconds: 90 },
  'weight-raised': editWeight(10, 100),
  'weight-halved': editWeight(100, 50),
  canary: {
    pods: [...equalPods(3), { group: 1 }, { group: 1 }],
    weights: [90, 10],
    weightOf: 'Group',
    perSecond: 125,
    seconds: 150,
    act(_second, application) {
      application.weights = [50, 50];
    },
  },
  failover: { pods: equalPods(4), perSecond: 50, requestMs: 40, seconds: 150, failovers: [0, 60] },
  'slow-requests': { ...tenPods, perSecond: 35, idle: 1000, seconds: 180 },
  'crash-of-10': { ...tenPods, ...crash },
  'crash-of-50': { ...fiftyPods, ...crash },
  'port-closed': { pods: equalPods(3), perSecond: 30, ...fault('Crashed', { backAfter: 12 }) },
  'accepts-and-closes': { ...tenPods, ...fault('Closing', { backAfter: 30 }) },
  '503-of-6': { pods: equalPods(6), perSecond: 30, ioMs: 580, ...fault('Failing', {}) },
  '503-of-50': { ...fiftyPods, ...fault('Failing', {}) },
  hang: { ...tenPods, ...fault('Hung', { backAfter: 30 }) },
  '503-of-3': { pods: equalPods(3), perSecond: 100, requestMs: 8, ioMs: 580, ...fault('Failing', {}) },
  'dead-node': { ...tenPods, ...fault('Silent', { unreadyAfter: 45 }) },
} satisfies Record<string, Situation>;

export const resizableEvents = [
  'steady',
  'scale-up',
  'rollout',
  'crash-loop',
  'slow-pod',
  'weight-raised',
  'weight-halved',
  'failover',
] as const;

interface Size {
  readonly pods: number;
  readonly load: number;
  readonly requestMs: number;
  readonly idle: number;
}

/** Returns an event with other numbers. Its last pod keeps its traits. */
export function resize(
  event: (typeof resizableEvents)[number],
  { pods: count, load, requestMs, idle }: Size,
): Situation {
  const usual: Situation = events[event];
  const pods = [...equalPods(count - 1), ...usual.pods.slice(-1)];
  const capacity = pods.reduce((sum, { cost = 1 }) => sum + 1000 / (cost * requestMs), 0);
  return { ...usual, pods, perSecond: load * capacity, requestMs, idle };
}

export const situations = {
  ...events,
  // The situations in which searches have found `wlc` at its worst.
  'raised-400-idle': resize('weight-raised', { pods: 3, load: 0.65, requestMs: 20, idle: 400 }),
  'rollout-2000-idle': resize('rollout', { pods: 4, load: 0.5, requestMs: 50, idle: 2000 }),
  'crash-400-idle': resize('crash-loop', { pods: 3, load: 0.65, requestMs: 100, idle: 400 }),
  'restart-4000-idle': {
    ...resize('crash-loop', { pods: 3, load: 0.5, requestMs: 100, idle: 4000 }),
    seconds: 50,
  },
} satisfies Record<string, Situation>;

export type SituationName = keyof typeof situations;

import type { Situation } from './application.ts';
import type { PodTraits } from './pod.ts';

const equalPods = (length: number): readonly PodTraits[] => Array.from({ length }, () => ({}));

/** Every 30 seconds a new pod is ready, and an old one terminates two seconds later. */
function rollout(traits: PodTraits): Situation {
  return {
    pods: equalPods(4),
    perSecond: 70,
    seconds: 150,
    act(second, application) {
      const turn = Math.floor(second / 30);
      if (turn >= 4) return;
      if (second % 30 === 0) application.addPod(traits);
      if (second % 30 === 2) application.change(turn, { isReady: false, isTerminating: true });
    },
  };
}

/** The events of an ordinary day. A warm pod can serve 50 requests a second. */
export const situations = {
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
} satisfies Record<string, Situation>;

export type SituationName = keyof typeof situations;

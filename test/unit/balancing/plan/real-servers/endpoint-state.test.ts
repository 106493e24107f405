import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  rankOfState,
  stateOfEndpoint,
  stateOfPod,
  stateOnNode,
} from '../../../../../src/balancing/plan/real-servers/endpoint-state.ts';

const summarize = (state) =>
  state &&
  [state.reason ?? 'Serving', state.isLastResort && 'last resort', state.isOnlyUnready && 'keeps connections']
    .filter(Boolean)
    .join(', ');
const pod = (more = {}) => stateOfPod({ phase: 'Running', ips: ['10.0.0.5'], isReady: true, ...more });
const [ending, drained, unready] = [{ deletionDeadlineMs: 9 }, { isDraining: true }, { isReady: false }];

describe('a terminating or cordoned pod is a last resort while it is ready, and a drained one never', () => {
  const [drainedNode, cordoned] = [{ isDraining: true }, { isUnschedulable: true }];
  const ready = { isReady: true, isServing: true };

  for (const [what, state, expected] of [
    ['a ready pod', pod(), 'Serving'],
    ['a pod that has succeeded', pod({ phase: 'Succeeded' }), undefined],
    ['a pod that has failed', pod({ phase: 'Failed' }), undefined],
    ['a pod without an address', pod({ ips: [] }), undefined],
    ['a pending pod', pod({ phase: 'Pending' }), 'PodNotReady, keeps connections'],
    ['a terminating pod', pod(ending), 'PodTerminating, last resort'],
    ['a terminating pod that is not ready', pod({ ...ending, ...unready }), 'PodTerminating'],
    ['a drained pod that terminates', pod({ ...ending, ...drained }), 'PodDrained'],
    ['a drained pod that is not ready', pod({ ...drained, ...unready }), 'PodNotReady'],
    ['a ready endpoint', stateOfEndpoint(ready), 'Serving'],
    ['an unready endpoint', stateOfEndpoint({}), 'EndpointNotReady, keeps connections'],
    [
      'a terminating endpoint',
      stateOfEndpoint({ isServing: true, isTerminating: true }),
      'PodTerminating, last resort',
    ],
    ['one that does not serve any more', stateOfEndpoint({ isTerminating: true }), 'PodTerminating'],
    [
      'an endpoint whose pod is deleted',
      stateOfEndpoint({ isReady: true }, ending),
      'PodTerminating, last resort',
    ],
    ['an endpoint whose pod is drained', stateOfEndpoint({ isReady: true }, drained), 'PodDrained'],
    [
      'one that terminates too',
      stateOfEndpoint({ isServing: true, isTerminating: true }, drained),
      'PodDrained',
    ],
    ['one that is not ready', stateOfEndpoint({}, drained), 'EndpointNotReady'],
    ['a pod on a drained node', stateOnNode(pod(), drainedNode, false), 'NodeDrained'],
    ['a terminating pod there', stateOnNode(pod(ending), drainedNode, false), 'NodeDrained'],
    ['an unready pod there', stateOnNode(pod(unready), drainedNode, false), 'PodNotReady'],
    ['a pod on a cordoned node', stateOnNode(pod(), cordoned, false), 'Serving'],
    ['the same with onCordon', stateOnNode(pod(), cordoned, true), 'NodeCordoned, last resort'],
    ['an unready pod with onCordon', stateOnNode(pod(unready), cordoned, true), 'PodNotReady'],
    ['an unready pod on another node', stateOnNode(pod(unready), {}, true), 'PodNotReady, keeps connections'],
  ])
    it(what, () => assert.equal(summarize(state), expected));
});

it('serving pods come before last resorts, and those before drained ones', () =>
  assert.deepEqual(
    [pod(), pod(ending), pod(drained), stateOnNode(pod(), { isDraining: true }), pod(unready)].map(
      rankOfState,
    ),
    [0, 1, 2, 2, undefined],
  ));

/** Our own condition of a route. It exists only while it is False. */
export const backendsReady = {
  type: 'BackendsReady',
  reasons: {
    /** A backend has no ready pod, and all clients of some rule fail. */
    none: 'NoReadyPods',
    /** A backend has no ready pod, but every rule has another one that serves. */
    some: 'SomeBackendsNotReady',
    /** All backends of some rule are invalid. */
    invalid: 'NoValidBackend',
  },
} as const;

/** Our own condition of a route that older ones shadow at all its listeners. It exists only while it is True. */
export const shadowedType = 'Shadowed';

/** In a status of release 0.3.0, only this end of a message tells that a route is shadowed. */
export const shadowedAdvice = 'Give it a listener, hostnames or matches of its own.';

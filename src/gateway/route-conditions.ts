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

/** The Gateway API has no reason for a route that older ones shadow at all its listeners, so its message says this. */
export const shadowedAdvice = 'Give it a listener, hostnames or matches of its own.';

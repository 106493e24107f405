import type { Problem } from '#base';
import type { HttpRoute } from '#cluster';
import { compareAge } from './compare-age.ts';

/**
 * The number of Secrets for basic authentication that a namespace can use. It is limited because L7 switches reread
 * each Secret, and HAProxy computes some of its password hashes at every reload.
 */
export const maxPasswordSecrets = 32;

/** Returns the Secrets for basic authentication as `namespace/name`, those of the oldest routes first. */
export function listPasswordSecrets(routes: readonly HttpRoute[]): readonly string[] {
  const rules = routes.toSorted(compareAge).flatMap((route) => route.rules);
  return [
    ...new Set(
      rules.flatMap(
        (record) => (record.kind === 'supported' && record.rule.actions?.basicAuth?.secret) || [],
      ),
    ),
  ];
}

/** @param problem a sentence about the Secret */
export function describeMissingPasswords(problem: string): Problem {
  return {
    reason: 'InvalidAuthSecret',
    message: `All requests of this Ingress fail, because of auth-secret. ${problem}`,
  };
}

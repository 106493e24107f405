/** Rights on a real API server. */
import { ask } from '../apiserver/client.ts';
import type { Environment } from '../apiserver/environment.ts';
import { valueAt, type KubeObject } from '../apiserver/objects.ts';
import { until } from '../support/until.ts';
import { applyAll } from './deployment.ts';

/**
 * Applies the objects and waits until the authorizer knows their roles and bindings. It learns each kind from a watch, in
 * order: when a later object of each of the four kinds counts, so do these.
 */
export async function grant(server: Environment, objects: readonly KubeObject[]): Promise<void> {
  const apiGroup = 'rbac.authorization.k8s.io';
  const apiVersion = `${apiGroup}/v1`;
  await applyAll(server, objects);
  for (const [kind, place] of [
    ['ClusterRole', {}],
    ['Role', { namespace: server.namespace }],
  ] as const) {
    const name = `marker-${crypto.randomUUID()}`;
    const metadata = { name, ...place };
    await applyAll(server, [
      { apiVersion, kind, metadata, rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }] },
      {
        apiVersion,
        kind: `${kind}Binding`,
        metadata,
        roleRef: { apiGroup, kind, name },
        subjects: [{ kind: 'User', name }],
      },
    ]);
    const spec = { user: name, resourceAttributes: { verb: 'get', resource: 'pods', ...place } };
    await until(`the authorizer knows the last ${kind}`, async () => {
      const { body } = await ask(server, 'POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', {
        spec,
      });
      return valueAt(body, '.status.allowed') === true;
    });
  }
}

/** `user: right` for each right that a ServiceAccount has needed and had. */
export function usedRights(server: Environment): ReadonlySet<string> {
  const allowed = server.auditedRequests().filter(({ status }) => status !== 403);
  return new Set(allowed.flatMap(({ user, rights }) => rights.map((right) => `${user}: ${right}`)));
}

/** What a real API server says of one object of our kinds. */
import assert from 'node:assert/strict';
import { customResourceDefinitions } from '#api';
import { ask, crdBase, type Reply } from '../../../apiserver/client.ts';
import type { Environment } from '../../../apiserver/environment.ts';
import { valueAt } from '../../../apiserver/objects.ts';

export interface Admission {
  /** The object as it would be stored. */
  readonly stored: unknown;
  readonly problems: readonly AdmissionProblem[];
}

export interface AdmissionProblem {
  /** `spec.ports[0].port` */
  readonly path: string;
  /** What the rule says, without what an API server puts before it. */
  readonly message: string;
}

const definitions = customResourceDefinitions();
const strictDryRun = 'dryRun=All&fieldValidation=Strict';

/** Creates the object in a dry run. Its metadata is replaced, because the rules for that are not ours. */
export async function admit(server: Environment, object: unknown): Promise<Admission> {
  const written = { ...Object(object), metadata: { name: 'tried' } };
  return readVerdict(await ask(server, 'POST', `${collectionOf(server, object)}?${strictDryRun}`, written));
}

/** Creates the object, and replaces its status in a dry run. */
export async function admitStatus(server: Environment, object: unknown): Promise<Admission> {
  const collection = collectionOf(server, object);
  const { status, ...rest } = Object(object);
  const made = await ask(server, 'POST', collection, { ...rest, metadata: { generateName: 'tried-' } });
  assert.equal(made.status, 201, made.body.message);
  const path = `${collection}/${made.body.metadata.name}/status?${strictDryRun}`;
  return readVerdict(await ask(server, 'PUT', path, { ...made.body, status }));
}

function collectionOf(server: Environment, object: unknown): string {
  const kind = valueAt(object, '.kind');
  const { spec } = definitions.find((one) => one.spec.names.kind === kind) ?? assert.fail(String(kind));
  return `${crdBase}${spec.scope === 'Namespaced' ? `/namespaces/${server.namespace}` : ''}/${spec.names.plural}`;
}

function readVerdict({ status, body }: Reply): Admission {
  if (status < 300) return { stored: body, problems: [] };
  const unknown = [...body.message.matchAll(/unknown field "([^"]+)"/g)];
  if (status === 400 && unknown.length > 0)
    return {
      stored: undefined,
      problems: unknown.map(([, path = '']) => ({ path, message: 'unknown field' })),
    };
  assert.equal(status, 422, body.message);
  const causes = valueAt(body, '.details.causes') as { field: string; message: string }[];
  return {
    stored: undefined,
    problems: causes.map(({ field, message }) => ({ path: field, message: message.replace(preface, '') })),
  };
}

/** `Forbidden: `, `Invalid value: "x": ` */
const preface = /^(?:Forbidden|Required value|Invalid value): (?:"(?:[^"\\]|\\.)*": )?/;

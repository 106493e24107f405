/** Reads and merges the `managedFields` entries under which Helm writes an object. Pure. */
import { fieldsOf, listOf } from '#cluster';
import type { KubeObject } from '#kube';

type Fields = Readonly<Record<string, unknown>>;

/**
 * Helm's field manager. The controller applies under this name too, because under any other, Helm's next change of a
 * field would be a conflict.
 */
export const helmManager = 'helm';

export function managedFieldsOf({ metadata }: KubeObject): readonly Fields[] {
  return listOf(metadata['managedFields']).map(fieldsOf);
}

/**
 * Whether a `managedFields` entry is Helm's. Flux and Terraform run Helm as helm-controller and
 * terraform-provider-helm.
 */
export function isOfHelm({ manager }: Fields): boolean {
  return String(manager).includes(helmManager);
}

function isHelmApply({ manager, operation }: Fields): boolean {
  return manager === helmManager && operation === 'Apply';
}

/** Whether another manager has changed this annotation since `helmManager` applied it. */
export function hasLostAnnotation(object: KubeObject, name: string): boolean {
  const helmEntry = managedFieldsOf(object).find(isHelmApply);
  return helmEntry !== undefined && !ownsAnnotation(helmEntry, name);
}

export function ownsAnnotation(entry: Fields, name: string): boolean {
  return JSON.stringify(entry).includes(`"f:${name}"`);
}

/**
 * Returns `managedFields` in which `helmManager` owns the fields that Flux or a client-side Helm has written. An apply
 * removes only what no other manager owns, so a pool would otherwise keep its old addresses beside the new ones.
 * @returns undefined if there are no such fields
 */
export function uniteHelmFields(object: KubeObject): readonly Fields[] | undefined {
  const entries = managedFieldsOf(object);
  const helmEntries = entries.filter(isOfHelm);
  if (helmEntries.every(isHelmApply)) return undefined;
  const fieldsV1 = unite(helmEntries.map((entry) => entry['fieldsV1']));
  const united = { ...helmEntries[0], manager: helmManager, operation: 'Apply', fieldsV1 };
  return [united, ...entries.filter((entry) => !isOfHelm(entry))];
}

function unite(trees: readonly unknown[]): Fields {
  const nodes = trees.map(fieldsOf);
  const keys = [...new Set(nodes.flatMap(Object.keys))];
  return Object.fromEntries(keys.map((key) => [key, unite(nodes.map((node) => node[key]))]));
}

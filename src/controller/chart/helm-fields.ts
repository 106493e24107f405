/** The field managers under which Helm writes an object. Pure. */
import { fieldsOf, listOf } from '#cluster';
import type { KubeObject } from '#kube';

type Fields = Readonly<Record<string, unknown>>;

/** The controller applies under this name too. Under any other, Helm's next change of a field would be a conflict. */
export const helmManager = 'helm';

export function managedFieldsOf({ metadata }: KubeObject): readonly Fields[] {
  return listOf(metadata['managedFields']).map(fieldsOf);
}

/** Flux and Terraform run Helm as helm-controller and terraform-provider-helm. */
export function isOfHelm({ manager }: Fields): boolean {
  return String(manager).includes(helmManager);
}

function isShared({ manager, operation }: Fields): boolean {
  return manager === helmManager && operation === 'Apply';
}

/** Whether another manager has changed this annotation since `helmManager` applied it. */
export function hasLostAnnotation(object: KubeObject, name: string): boolean {
  const shared = managedFieldsOf(object).find(isShared);
  return shared !== undefined && !ownsAnnotation(shared, name);
}

export function ownsAnnotation(entry: Fields, name: string): boolean {
  return JSON.stringify(entry).includes(`"f:${name}"`);
}

/**
 * Gives `helmManager` the fields of Flux and of a client-side Helm. An apply removes only what no other manager owns,
 * so a pool would otherwise keep its old addresses beside the new ones.
 * @returns undefined if there are none
 */
export function uniteHelmFields(object: KubeObject): readonly Fields[] | undefined {
  const entries = managedFieldsOf(object);
  const ofHelm = entries.filter(isOfHelm);
  if (ofHelm.every(isShared)) return undefined;
  const fieldsV1 = unite(ofHelm.map((entry) => entry['fieldsV1']));
  const united = { ...ofHelm[0], manager: helmManager, operation: 'Apply', fieldsV1 };
  return [united, ...entries.filter((entry) => !isOfHelm(entry))];
}

function unite(trees: readonly unknown[]): Fields {
  const nodes = trees.map(fieldsOf);
  const keys = [...new Set(nodes.flatMap(Object.keys))];
  return Object.fromEntries(keys.map((key) => [key, unite(nodes.map((node) => node[key]))]));
}

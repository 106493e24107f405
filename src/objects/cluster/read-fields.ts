/**
 * Reads objects of kinds that we do not define. The compiler checks the names of fields against the models of
 * client-node, and these functions check the values. A missing or mistyped field reads as empty, so that a future change
 * to one field does not make the whole object unreadable.
 */
import { isRecord } from '#base';
import type { KubeObject, ObjectMeta, V1ObjectMeta } from '#kube';

declare const model: unique symbol;

/** A mapping or list that should match `Model`. Only `fieldsOf` and `listOf` open it. */
export type Unchecked<Model> = { readonly [model]: Model } | undefined;

/** Timestamps are Dates in the models, but strings in JSON. */
type Value<Model> = Model extends Date ? unknown : Model extends object ? Unchecked<Model> : unknown;

type ModelOf<Input, Otherwise> = unknown extends Input
  ? Otherwise
  : [Input] extends [Unchecked<infer Model>]
    ? Model
    : Otherwise;

/** Kinds without a model, such as those of the Gateway API, may have any field. */
type NoModel = Record<string, unknown>;

export type Fields<Model = NoModel> = { readonly [Name in keyof Model]?: Value<Required<Model>[Name]> };

type ItemOf<List> = List extends readonly (infer Item)[] ? Value<Item> : never;

export type Metadata = Fields<V1ObjectMeta> & Pick<ObjectMeta, 'name' | 'namespace' | 'uid'>;

type ModelObject<Model> = Fields<Omit<Model, 'metadata'>> & { readonly metadata: Metadata };

/** Says which kind an object is, so that reading a field that this kind lacks does not compile, at any depth. */
export function asModel<Model>(object: KubeObject): ModelObject<Model> {
  return object as ModelObject<Model>;
}

const noFields: Fields = {};

/** Returns the value if it is a mapping, and an empty mapping otherwise. */
export function fieldsOf<Input>(value: Input): Fields<ModelOf<Input, NoModel>> {
  return (isRecord(value) ? value : noFields) as Fields<ModelOf<Input, NoModel>>;
}

export function textOf(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

export function listOf<Input>(value: Input): readonly ItemOf<ModelOf<Input, unknown[]>>[] {
  return Array.isArray(value) ? value : [];
}

/** Returns the strings in a list, and skips other items. */
export function textsOf(value: unknown): readonly string[] {
  return listOf(value).filter((item) => typeof item === 'string');
}

/** Returns the string entries of a mapping, such as labels, and skips the others. */
export function textMapOf(value: unknown): Readonly<Record<string, string>> {
  const map: Record<string, string> = {};
  for (const [key, text] of Object.entries(fieldsOf(value))) if (typeof text === 'string') map[key] = text;
  return map;
}

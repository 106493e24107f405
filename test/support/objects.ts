/** Objects as users write them. This file imports nothing, so that a lab test need not load the schemas. */
export const apiVersion = 'networking.lvs-operator.io/v1alpha1';

/** An object of any kind of our API group. */
export function ownObject<Kind extends string, Spec>(
  kind: Kind,
  name: string,
  spec: Spec,
  metadata: object = {},
) {
  return { apiVersion, kind, metadata: { name, ...metadata }, spec };
}

/** It has TCP port 80, unless the spec names its ports. */
export function virtualServiceObject(name: string, spec: object = {}, metadata?: object) {
  const withPorts: object = 'ports' in spec ? spec : { ports: [{ port: 80 }], ...spec };
  return ownObject('VirtualService', name, withPorts, metadata);
}

export function realServerObject(name: string, spec: object, metadata?: object) {
  return ownObject('RealServer', name, spec, metadata);
}

export function addressPoolObject(name: string, spec: object, metadata?: object) {
  return ownObject('AddressPool', name, spec, metadata);
}

/** Tests edit this text, so they rely on its four lines. */
export function toYaml({ kind, metadata: { name, ...more }, spec }: ReturnType<typeof ownObject>): string {
  const fields = Object.entries(more).map(([key, value]) => `, ${key}: ${JSON.stringify(value)}`);
  const metadata = `{ name: ${name}${fields.join('')} }`;
  return `apiVersion: ${apiVersion}\nkind: ${kind}\nmetadata: ${metadata}\nspec: ${JSON.stringify(spec)}\n`;
}

/** Reads the ConfigMap of MetalLB up to 0.12, and its kind AddressPool up to 0.13. There, each pool has a protocol. */
import { behaviourChangeNote, quote } from '../notes.ts';
import { toLabel } from '../table/names.ts';
import { readRoute } from './bgp-routes.ts';
import type { MetalLbConfiguration } from './configuration.ts';
import { readFields, type Field } from './field.ts';

const bgpSections = ['peers', 'bgp-communities', 'bfd-profiles'];

/** The two formats spell the same fields differently. */
const spellings = {
  configMap: { autoAssign: 'auto-assign', avoidBuggyIPs: 'avoid-buggy-ips', routes: 'bgp-advertisements' },
  resource: { autoAssign: 'autoAssign', avoidBuggyIPs: 'avoidBuggyIPs', routes: 'bgpAdvertisements' },
};

/**
 * Returns the old configuration if the document is the bare content of the ConfigMap, or has that content in
 * `configInline`, as the values of the old Helm chart do.
 */
export function findOldConfiguration(document: Field): Field | undefined {
  if (document.get('kind').isSet) return undefined;
  return [document, document.get('configInline')].find((content) => content.get('address-pools').isSet);
}

/**
 * Reads MetalLB's old ConfigMap, whose configuration is a YAML text in `data.config`.
 * @param text of the whole file
 * @returns false if the ConfigMap does not configure MetalLB
 */
export function readOldConfigMap(object: Field, text: string, into: MetalLbConfiguration): boolean {
  const config = object.get('data').get('config');
  if (typeof config.value !== 'string' || !/^[\s{,]*"?(?:address-pools|peers)"?\s*:/m.test(config.value))
    return false;
  const { file, line } = config.at;
  // Only in a literal block does each line of the value have a line of the file.
  const isBlock = /:\s*\|/.test(text.split('\n', line).at(-1) ?? '');
  for (const document of readFields(config.value, (lineInValue) => ({
    file,
    line: isBlock ? line + lineInValue : line,
  })))
    readOldConfiguration(document, into);
  return true;
}

export function readOldConfiguration(document: Field, into: MetalLbConfiguration): void {
  for (const pool of document.get('address-pools').items())
    readOldPool({ name: pool.get('name'), spec: pool, object: pool }, spellings.configMap, into);
  // Peers have no names in this format.
  for (const spec of document.get('peers').items())
    into.peers.push({ name: `peer${into.peers.length + 1}`, at: spec.at, spec });
  for (const spec of document.get('bfd-profiles').items())
    into.bfdProfiles.push({ name: spec.get('name').text(), at: spec.at, spec });
  for (const alias of document.get('bgp-communities').fields()) into.communities.set(alias.key, alias.text());
  into.notes.push(...document.notesForUnknownFields(['address-pools', ...bgpSections]));
}

export function readOldAddressPool(object: Field, into: MetalLbConfiguration): void {
  readOldPool(
    { name: object.get('metadata').get('name'), spec: object.get('spec'), object },
    spellings.resource,
    into,
  );
}

function readOldPool(
  { name, spec, object: { at } }: Readonly<Record<'name' | 'spec' | 'object', Field>>,
  keys: typeof spellings.resource,
  { pools, advertisements }: MetalLbConfiguration,
): void {
  const protocol = spec.get('protocol').text();
  if (protocol !== 'layer2' && protocol !== 'bgp') throw spec.get('protocol').error('must be layer2 or bgp');
  // The ConfigMap allows any text as a name.
  const validName = /^[a-z0-9.-]+$/.test(name.text()) ? name.text() : toLabel(name.text());
  const renameMessage = `The pool ${quote(name.text())} is now ${validName}. Change the annotations that name it.`;
  pools.push({
    name: validName,
    at,
    labels: {},
    addresses: spec.get('addresses'),
    autoAssign: spec.get(keys.autoAssign).flag(true),
    avoidBuggyIPs: spec.get(keys.avoidBuggyIPs),
    allocation: undefined,
    notes: [
      ...(validName === name.text() ? [] : [behaviourChangeNote(name.at, renameMessage)]),
      ...spec.notesForUnknownFields(['name', 'protocol', 'addresses', ...Object.values(keys)]),
    ],
  });
  const routes = spec
    .get(keys.routes)
    .items()
    .map((route) => readRoute(route));
  advertisements.push({
    protocol,
    at,
    pools: [{ name: validName, at }],
    poolSelectors: [],
    nodeSelectors: [],
    preferredNodeSelectors: [],
    routes: routes.map(({ route }) => route),
    notes: routes.flatMap(({ notes }) => notes),
  });
}

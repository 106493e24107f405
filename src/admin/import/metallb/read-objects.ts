/**
 * Reads MetalLB's custom resources, and the Services that come with them. A `Field` is a YAML value with its file and
 * line (`at`). *Notes* tell the user what the import leaves out (`notImportedNote`), or converts into something that
 * behaves differently (`behaviourChangeNote`).
 */
import { apiGroup } from '#api';
import { formatCount, isRecord } from '#base';
import type { SourceFile } from '../importer.ts';
import { behaviourChangeNote, notImportedNote, quote, infoNote, type Note } from '../notes.ts';
import { readRoute } from './bgp-routes.ts';
import type { Advertisement, MetalLbConfiguration, MetalLbPool, NamedSpec } from './configuration.ts';
import { readFields, type Field } from './field.ts';
import {
  findOldConfiguration,
  readOldAddressPool,
  readOldConfiguration,
  readOldConfigMap,
} from './read-old-formats.ts';
import { readSelector, readSelectors } from './selectors.ts';

type Reader = (object: Field, into: MetalLbConfiguration) => void;

const readers = new Map<string, Reader>([
  ['IPAddressPool', (object, { pools }) => void pools.push(readPool(object))],
  ['L2Advertisement', (object, { advertisements }) => void advertisements.push(readL2Advertisement(object))],
  [
    'BGPAdvertisement',
    (object, { advertisements }) => void advertisements.push(readBgpAdvertisement(object)),
  ],
  ['BGPPeer', (object, { peers }) => void peers.push(readNamedSpec(object))],
  ['BFDProfile', (object, { bfdProfiles }) => void bfdProfiles.push(readNamedSpec(object))],
  ['Community', readCommunities],
  ['AddressPool', readOldAddressPool],
]);

/** MetalLB writes objects of these kinds itself, to report its status. */
const statusKinds = new Set(['ServiceL2Status', 'ServiceBGPStatus', 'ConfigurationState']);

export function readConfiguration({ name: file, text }: SourceFile): MetalLbConfiguration {
  const configuration: MetalLbConfiguration = {
    pools: [],
    advertisements: [],
    peers: [],
    bfdProfiles: [],
    communities: new Map(),
    services: [],
    notes: [],
  };
  const skippedObjects: Field[] = [];
  for (const object of readFields(text, (line) => ({ file, line })).flatMap(unwrapList))
    if (!readObject(object, text, configuration)) skippedObjects.push(object);
  for (const [kind, objects] of Map.groupBy(skippedObjects, (object) => object.get('kind').text())) {
    const message = `${formatCount(objects.length, 'object')} of the kind ${quote(kind)}: no configuration of MetalLB.`;
    configuration.notes.push(...objects.slice(0, 1).map(({ at }) => infoNote(at, `Skipped ${message}`)));
  }
  return configuration;
}

function unwrapList(document: Field): readonly Field[] {
  if (document.value === undefined) return [];
  if (!isRecord(document.value))
    throw document.error('is no Kubernetes object; give the output of "kubectl get -o yaml"');
  const kind = document.get('kind').value;
  return typeof kind === 'string' && kind.endsWith('List') ? document.get('items').items() : [document];
}

/** @returns false if the object does not configure MetalLB */
function readObject(object: Field, text: string, into: MetalLbConfiguration): boolean {
  // MetalLB up to 0.12 is configured by one ConfigMap. The document may be its content, or the values of the old Helm
  // chart.
  const oldConfiguration = findOldConfiguration(object);
  if (oldConfiguration !== undefined) {
    readOldConfiguration(oldConfiguration, into);
    return true;
  }
  const kind = object.get('kind').text();
  const [group] = object.get('apiVersion').text().split('/');
  if (group === 'v1' && kind === 'Service') return readService(object, into);
  if (group === 'v1' && kind === 'ConfigMap') return readOldConfigMap(object, text, into);
  if (group === 'frrk8s.metallb.io' && kind === 'FRRConfiguration') {
    const message = `${formatObjectName(object)} stays with frr-k8s. docs/guides/bgp.md has one that announces the VIPs.`;
    into.notes.push(infoNote(object.at, message));
    return true;
  }
  if (group !== 'metallb.io' || statusKinds.has(kind)) return false;
  const reader = readers.get(kind);
  if (reader === undefined)
    into.notes.push(notImportedNote(object.at, `${formatObjectName(object)}. This kind has no equivalent.`));
  else {
    reader(object, into);
    into.notes.push(...object.notesForUnknownFields(['apiVersion', 'kind', 'metadata', 'spec', 'status']));
  }
  return true;
}

function formatObjectName(object: Field): string {
  return `${object.get('kind').text()} ${quote(object.get('metadata').get('name').text())}`;
}

function readPool(object: Field): MetalLbPool {
  const [metadata, spec] = [object.get('metadata'), object.get('spec')];
  return {
    name: metadata.get('name').text(),
    at: object.at,
    labels: metadata.get('labels').textMap(),
    addresses: spec.get('addresses'),
    autoAssign: spec.get('autoAssign').flag(true),
    avoidBuggyIPs: spec.get('avoidBuggyIPs'),
    allocation: spec.get('serviceAllocation'),
    notes: spec.notesForUnknownFields(['addresses', 'autoAssign', 'avoidBuggyIPs', 'serviceAllocation']),
  };
}

const poolFields = ['ipAddressPools', 'ipAddressPoolSelectors'];

function readPoolSelection(object: Field): Pick<Advertisement, 'at' | 'pools' | 'poolSelectors'> {
  const spec = object.get('spec');
  return {
    at: object.at,
    pools: spec
      .get('ipAddressPools')
      .items()
      .map((item) => ({ name: item.text(), at: item.at })),
    poolSelectors: readSelectors(spec.get('ipAddressPoolSelectors')),
  };
}

const droppedL2Fields = {
  serviceSelectors: 'All VIPs of a pool are announced. Give the other Services a pool of their own.',
};

function readL2Advertisement(object: Field): Advertisement {
  const spec = object.get('spec');
  const droppedFieldNotes = Object.entries(droppedL2Fields).flatMap(([key, advice]): Note[] =>
    spec.get(key).isSet ? [notImportedNote(spec.get(key).at, `${key}. ${advice}`)] : [],
  );
  const known = [
    ...poolFields,
    'interfaces',
    'nodeSelectors',
    'preferredNodeSelectors',
    ...Object.keys(droppedL2Fields),
  ];
  return {
    protocol: 'layer2',
    ...readPoolSelection(object),
    nodeSelectors: readSelectors(spec.get('nodeSelectors')),
    preferredNodeSelectors: spec
      .get('preferredNodeSelectors')
      .items()
      .map((item) => ({
        weight: item.get('weight').number(1),
        selector: readSelector(item.get('preference')),
      })),
    interfaces: spec
      .get('interfaces')
      .items()
      .map((item) => ({ name: item.text(), at: spec.get('interfaces').at })),
    routes: [],
    notes: [...droppedFieldNotes, ...spec.notesForUnknownFields(known)],
  };
}

function readBgpAdvertisement(object: Field): Advertisement {
  const { route, notes } = readRoute(object.get('spec'), poolFields);
  return {
    protocol: 'bgp',
    ...readPoolSelection(object),
    nodeSelectors: [],
    preferredNodeSelectors: [],
    routes: [route],
    notes,
  };
}

function readNamedSpec(object: Field): NamedSpec {
  const metadata = object.get('metadata');
  const namespace = metadata.get('namespace').isSet ? metadata.get('namespace').text() : undefined;
  return { name: metadata.get('name').text(), namespace, at: object.at, spec: object.get('spec') };
}

function readCommunities(object: Field, { communities }: MetalLbConfiguration): void {
  for (const alias of object.get('spec').get('communities').items())
    communities.set(alias.get('name').text(), alias.get('value').text());
}

function readService(object: Field, { services, notes }: MetalLbConfiguration): boolean {
  const [metadata, spec] = [object.get('metadata'), object.get('spec')];
  if (spec.get('type').value !== 'LoadBalancer') return false;
  const className = spec.get('loadBalancerClass');
  const annotations = metadata.get('annotations').fields();
  const hasMetalLB = annotations.some(({ key }) => /^metallb\.(?:io|universe\.tf)\//.test(key));
  if (className.value === `${apiGroup}/lvs` || (className.isSet && !hasMetalLB)) return false;
  const name = metadata.get('name').text();
  const namespace = metadata.get('namespace').isSet ? metadata.get('namespace').text() : 'default';
  const ingress = object.get('status').get('loadBalancer').get('ingress').items();
  const addresses = ingress.flatMap((entry) => (entry.get('ip').isSet ? [entry.get('ip').text()] : []));
  services.push({ namespace, name, object, addresses });
  if (className.isSet) {
    const advice =
      'so services.withoutClass leaves it alone. Move it by itself, as docs/guides/migrate-from-metallb.md shows.';
    notes.push(behaviourChangeNote(className.at, `Service ${namespace}/${name} has a class, ${advice}`));
  }
  return true;
}

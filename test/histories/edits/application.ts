/** An application as its owner describes it, and the objects that follow from that. Nothing here touches the lab. */
import { apiGroup } from '#api';
import { ownObject } from '../../support/objects.ts';

export const vips = ['192.0.2.160', '192.0.2.161'];
export const servers = [1, 2, 3, 4, 5];
export const sorryServer = 6;
export const ripOf = (server: number) => `198.51.100.${10 + server}`;
export const allPorts = [
  { name: 'http', protocol: 'TCP', port: 1080 },
  { name: 'log', protocol: 'UDP', port: 1514 },
  { name: 'admin', protocol: 'TCP', port: 1081 },
];
/** The servers listen on each port, and also on that port plus this. */
export const targetOffset = 6000;

export const usualApplication = {
  name: 'store',
  /** Also `podSelector` and `serviceRef`. A `Service` takes the place of both our kinds. */
  source: 'addresses',
  ports: [1080],
  /** Is appended to the names of the ports. Without it, a single port has no name. */
  portSuffix: '',
  hasTargetPorts: false,
  groups: [{ name: 'main', servers: [1, 2], weight: 1 }],
  drained: [] as number[],
  vips: 1,
  /** Also `NAT` and `DR`. */
  forwarding: 'sourceNAT',
  isRestricted: false,
  hasSorryServer: false,
  /** Writes target ports as `targetPort`, and the sorry server as a RealServer with `backup`. */
  isLikeService: false,
  /** Further fields of the VirtualService. */
  fields: {} as Record<string, object>,
};
export type Application = typeof usualApplication;

export const listServers = ({ groups }: Application) => groups.flatMap((group) => group.servers);

export function isValid(application: Application): boolean {
  const { source, fields, forwarding, hasTargetPorts, groups, ports, hasSorryServer, drained } = application;
  const isPlain = forwarding === 'sourceNAT';
  if (source === 'Service')
    return (
      isPlain &&
      groups.length === 1 &&
      drained.length === 0 &&
      !hasSorryServer &&
      Object.keys(JSON.parse(JSON.stringify(fields))).every((key) => /scheduler|persistence/.test(key))
    );
  if (fields.portGrouping === 'Together' && hasTargetPorts && ports.length > 1) return false;
  if (fields.onFailure !== undefined && fields.healthCheck === undefined) return false;
  if (source !== 'addresses') return isPlain && drained.length === 0;
  return (
    (forwarding !== 'DR' || !hasTargetPorts) && drained.every((one) => listServers(application).includes(one))
  );
}

/** By kind and name. */
export function renderObjects(application: Application): Map<string, object> {
  const {
    name,
    source,
    portSuffix,
    groups,
    fields,
    forwarding,
    hasTargetPorts,
    hasSorryServer,
    isLikeService,
  } = application;
  const ports = application.ports.map((number) => {
    const one = allPorts.find(({ port }) => port === number);
    const isNameless = application.ports.length === 1 && portSuffix === '';
    return { ...one, name: isNameless ? undefined : one.name + portSuffix };
  });
  const targetOf = (port: number) => port + (hasTargetPorts ? targetOffset : 0);
  const addresses = vips.slice(0, application.vips);
  const ranges = application.isRestricted ? ['192.0.2.192/27'] : undefined;
  const service = (own: string, group, spec = {}, annotations = {}) => ({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: own, annotations },
    spec: {
      ports: ports.map((one) => ({ ...one, targetPort: targetOf(one.port) })),
      selector: selectorOf(group.servers),
      ...spec,
    },
  });
  const ofGroup = (group) => {
    const own = `${name}-${group.name}`;
    const targets =
      hasTargetPorts && !isLikeService
        ? ports.map((one) => ({ name: one.name, port: targetOf(one.port) }))
        : undefined;
    const drained = group.servers.filter((one) => application.drained.includes(one)).map(ripOf);
    const chosen = {
      addresses: {
        addresses: group.servers.map(ripOf),
        ports: targets,
        ...(drained.length > 0 && { drainedAddresses: drained }),
      },
      podSelector: { podSelector: { matchLabels: selectorOf(group.servers) }, ports: targets },
      serviceRef: { serviceRef: { name: own } },
    }[source];
    const realServer = ownObject('RealServer', own, {
      virtualServiceRef: { name },
      weight: group.weight,
      ...chosen,
    });
    return source === 'serviceRef' ? [realServer, service(own, group)] : [realServer];
  };
  const sorry = { addresses: [ripOf(sorryServer)] };
  const objects =
    source === 'Service'
      ? [
          service(
            name,
            groups[0],
            {
              type: 'LoadBalancer',
              loadBalancerClass: `${apiGroup}/lvs`,
              ipFamilies: ['IPv4'],
              loadBalancerSourceRanges: ranges,
              sessionAffinity: fields.persistence ? 'ClientIP' : 'None',
            },
            { [`${apiGroup}/addresses`]: addresses.join(), [`${apiGroup}/scheduler`]: fields.scheduler },
          ),
        ]
      : [
          ownObject('VirtualService', name, {
            addresses: addresses.map((ip) => ({ ip })),
            ports:
              hasTargetPorts && isLikeService
                ? ports.map((one) => ({ ...one, targetPort: targetOf(one.port) }))
                : ports,
            // Pods get SNAT by default.
            ...(source === 'addresses' && {
              forwarding: forwarding === 'sourceNAT' ? { sourceNAT: true } : { method: forwarding },
            }),
            sourceRanges: ranges,
            ...(hasSorryServer && !isLikeService && { sorryServer: sorry }),
            ...fields,
          }),
          ...groups.flatMap(ofGroup),
          ...(hasSorryServer && isLikeService
            ? [
                ownObject('RealServer', `${name}-sorry`, {
                  virtualServiceRef: { name },
                  backup: true,
                  ...sorry,
                }),
              ]
            : []),
        ];
  return new Map(objects.map((one) => [`${one.kind}-${one.metadata.name}`, JSON.parse(JSON.stringify(one))]));
}

/** Each pod says which servers it is not, so that plain labels can select any set of them. */
export function selectorOf(chosen: readonly number[]): Record<string, string> {
  const others = servers.filter((one) => !chosen.includes(one));
  return { app: 'store', ...Object.fromEntries(others.map((one) => [`not-${one}`, 'true'])) };
}

export const listSelected = (selector: object) => servers.filter((one) => !(`not-${one}` in selector));

/** The servers that these objects put behind the VIP, whatever they call their ports. */
export function listServed(objects: ReadonlyMap<string, object>): number[] {
  return [...objects.values()].flatMap(({ kind, spec }) => {
    if (spec.type === 'LoadBalancer') return listSelected(spec.selector);
    if (
      kind !== 'RealServer' ||
      spec.weight === 0 ||
      !objects.has(`VirtualService-${spec.virtualServiceRef.name}`)
    )
      return [];
    const selector =
      spec.podSelector?.matchLabels ?? objects.get(`Service-${spec.serviceRef?.name}`)?.spec.selector;
    if (selector !== undefined) return listSelected(selector);
    return servers.filter(
      (one) => spec.addresses?.includes(ripOf(one)) && !spec.drainedAddresses?.includes(ripOf(one)),
    );
  });
}

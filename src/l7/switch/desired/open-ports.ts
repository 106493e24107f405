/** What the desired state takes from Gateways, their policies and their certificates, apart from any route. */
import type { Certificate } from '#api';
import { formatCidr, objectKey, type Cidr } from '#base';
import { lastGoodSentence, type GatewayListener, type GatewayRecord } from '#cluster';
import {
  attachRoutes,
  terminatesTls,
  findCertificateRefs,
  findClientCaRefs,
  findOwnCertificateRef,
  validateListeners,
  clientValidationOf,
  isIngressRoute,
  type AttachedListener,
  type CertificateRights,
  type IngressRoute,
} from '#gateway';
import { caCertificatesFile } from '../configuration/backend-tls.ts';
import type { RequestPolicy } from '../configuration/balancing.ts';
import { joinCertificates, shareCertificates } from '../configuration/certificate-list.ts';
import type { UsedCertificate } from './desired-state.ts';
import { requestPolicyOf } from './gateway-policy.ts';
import { layOutPort, type ListenerMode, type PortListener, type RoutedPort } from './port-layers.ts';
import type { Caller } from './server-finder.ts';
import type { BoundPort, SwitchWorld } from './switch-world.ts';

export interface RejectedCertificate {
  /** The end of a sentence about the certificate. */
  readonly why: string;
  /** The certificate that is served instead. */
  readonly lastGood?: Certificate | undefined;
}

/** @param secret `NAMESPACE/SECRET` */
export function describeRejectedCertificate(secret: string, { why, lastGood }: RejectedCertificate): string {
  return `The certificate of Secret ${secret} ${why}.${lastGood ? ` ${lastGoodSentence}` : ''}`;
}

/** A listener of a Gateway on one port. */
export interface OpenListener extends PortListener, Caller {
  readonly gateway: GatewayRecord;
  readonly listener: GatewayListener;
  /** Set for the part of an HTTPS listener that passes the host of this route through. */
  readonly passed?: IngressRoute;
}

export interface OpenPorts {
  readonly listeners: readonly OpenListener[];
  /** The first one has number 1. */
  readonly frontends: readonly RoutedPort[];
  /** By `NAMESPACE/SECRET`. */
  readonly secrets: ReadonlyMap<string, UsedCertificate>;
  /** The CA certificates that verify clients, in PEM, by file name. */
  readonly caCertificates: ReadonlyMap<string, string>;
}

/** @param refusedCertificates by `NAMESPACE/SECRET` */
export function openPorts(
  world: SwitchWorld,
  rejectedCertificates: ReadonlyMap<string, RejectedCertificate>,
): OpenPorts {
  const secrets = new Map<string, UsedCertificate>();
  const use = (file: string, hostnames: UsedCertificate['usedFor']): Certificate | undefined => {
    const refused = rejectedCertificates.get(file);
    const certificate = refused === undefined ? world.certificate(file) : refused.lastGood;
    if (certificate !== undefined)
      secrets.set(file, { ...certificate, usedFor: [...(secrets.get(file)?.usedFor ?? []), ...hostnames] });
    return certificate;
  };
  const caCertificates = new Map<string, string>();
  /** Returns undefined if there is no usable CA certificate. */
  const useAuthorities = (gateway: GatewayRecord, listener: GatewayListener): string | undefined => {
    const pem = clientCasOf(gateway, listener, world)
      .map((key) => world.caCertificates(key) ?? '')
      .join('');
    if (pem === '') return undefined;
    const file = caCertificatesFile(pem);
    caCertificates.set(file, pem);
    return file;
  };
  const open = (gateway: GatewayRecord, listener: GatewayListener): OpenListener => {
    const usable = secretsOf(gateway, listener, world).flatMap((file) => {
      const certificate = use(file, [listener.hostname]);
      return certificate === undefined ? [] : [{ file, hostNames: certificate.hostNames }];
    });
    const ofIngresses = [...ingressSecretsOf(gateway, listener, world)].flatMap(([file, hostNames]) =>
      use(file, hostNames) === undefined ? [] : [{ file, hostNames, isOfIngress: true }],
    );
    const { hostname = '*', port } = listener;
    const mode = modeOf(listener);
    const [validation, file] = [clientValidationOf(gateway, listener), useAuthorities(gateway, listener)];
    const own = findOwnCertificateRef(gateway, world);
    return {
      gateway,
      listener,
      hostname,
      mode,
      // A listener that cannot verify its clients serves none.
      certificates:
        validation && file === undefined
          ? []
          : joinCertificates(shareCertificates(usable, hostname), ofIngresses),
      clientCheck: validation && file !== undefined ? { file, isOptional: validation.isOptional } : undefined,
      ownCertificate: typeof own === 'string' ? use(own, [])?.pem : undefined,
      namespace: gateway.namespace,
      port,
      policy: requestPolicyOf(gateway, world.gatewayClass(gateway.className), (key) =>
        world.balancingPolicy(key),
      ),
      keepsTls: mode === 'Passthrough',
    };
  };
  const ports = world.ports.map((port) => {
    const listeners = port.listeners.flatMap(({ gateway, name, isClosed }): readonly OpenListener[] => {
      const listener = gateway.listeners.find((one) => one.name === name);
      if (listener === undefined) return [];
      const opened = open(gateway, listener);
      return isClosed === true ? [{ ...opened, isClosed }] : withPassedHosts(opened, world);
    });
    const policies = listeners.map(({ policy }) => policy);
    // Its change reloads HAProxy, so the connections that still have SNAT never meet a denylist.
    const isDirect = listeners.every(({ gateway }) => world.hasEndedSnat?.(gateway));
    // The Gateways of a port have equal lists.
    const proxySenders = listeners[0] && world.proxySendersOf(listeners[0].gateway);
    const settings = {
      ...applyPolicies(port, policies),
      ...(isDirect && { isDirect }),
      ...(proxySenders && { proxySenders }),
    };
    return { listeners, frontends: layOutPort(settings, listeners) };
  });
  return {
    listeners: ports.flatMap(({ listeners }) => listeners),
    frontends: ports.flatMap(({ frontends }) => frontends),
    secrets,
    caCertificates,
  };
}

/** The ConfigMaps with which a listener may verify its clients, as `namespace/name`. */
export function clientCasOf(
  gateway: GatewayRecord,
  listener: GatewayListener,
  rights: CertificateRights,
): readonly string[] {
  return findClientCaRefs(gateway, listener, rights).filter((ref) => typeof ref === 'string');
}

/** The Secrets that a listener may present, as `namespace/name`. */
export function secretsOf(
  gateway: GatewayRecord,
  listener: GatewayListener,
  rights: CertificateRights,
): readonly string[] {
  if (!terminatesTls(listener)) return [];
  return findCertificateRefs(gateway, listener, rights).flatMap((ref) =>
    ref.kind === 'named' ? [ref.secret] : [],
  );
}

/** The hosts for which a listener presents the Secrets of Ingresses, by `namespace/name`. */
export function ingressSecretsOf(
  gateway: GatewayRecord,
  listener: GatewayListener,
  world: Pick<SwitchWorld, 'routesOf' | 'labelsOf'>,
): ReadonlyMap<string, readonly string[]> {
  return (listener.tls?.isForIngresses && admissionOf(gateway, listener, world)?.secrets) ?? new Map();
}

/** Each host with `ssl-passthrough` is laid out like a TLS listener of its own. */
function withPassedHosts(open: OpenListener, world: SwitchWorld): readonly OpenListener[] {
  const { gateway, listener, mode } = open;
  const isAsked =
    mode === 'HTTPS' &&
    world.routesOf(objectKey(gateway)).some((one) => isIngressRoute(one) && one.ingress.passthrough);
  const hosts = isAsked ? admissionOf(gateway, listener, world)?.passthroughRoutes : undefined;
  const passing = { ...open, mode: 'Passthrough', keepsTls: true, certificates: [] } as const;
  return [
    ...(hosts?.has(open.hostname) === true ? [] : [open]),
    ...Array.from(hosts ?? [], ([hostname, passed]) => ({ ...passing, hostname, passed })),
  ];
}

function admissionOf(
  ...[gateway, listener, world]: Parameters<typeof ingressSecretsOf>
): AttachedListener['ingresses'] {
  const attached = attachRoutes(gateway, world.routesOf(objectKey(gateway)), {
    listeners: validateListeners(gateway, { hasSwitches: true }),
    labelsOf: (namespace) => world.labelsOf(namespace),
  });
  return attached.find((one) => one.listener === listener)?.ingresses;
}

/** Gateways that share a port get the lowest limit, the proxies that all of them trust, and the longest drain. */
function applyPolicies(
  { name, port, binds, drainMs }: BoundPort,
  policies: readonly (RequestPolicy | undefined)[],
): Pick<RoutedPort, 'name' | 'port' | 'binds' | 'maxConnections' | 'trustedProxies' | 'drainMs'> {
  const specs = policies.map((policy) => policy?.spec ?? {});
  const limits = specs.flatMap(({ requests }) => requests?.maxConnections ?? []);
  const [first = [], ...others] = specs.map(
    ({ requests }): readonly Cidr[] => requests?.trustedProxies ?? [],
  );
  const trusted = others.map((list) => new Set(list.map(formatCidr)));
  return {
    name,
    port,
    binds,
    maxConnections: limits.length === 0 ? undefined : Math.min(...limits),
    trustedProxies: first.filter((cidr) => trusted.every((list) => list.has(formatCidr(cidr)))),
    drainMs: Math.max(...specs.map(({ drain }) => (drain ? drain.timeoutSeconds * 1000 : drainMs))),
  };
}

function modeOf({ protocol, tls }: GatewayListener): ListenerMode {
  if (protocol !== 'TLS') return protocol === 'HTTPS' ? 'HTTPS' : 'HTTP';
  return tls?.mode === 'Passthrough' ? 'Passthrough' : 'Terminate';
}

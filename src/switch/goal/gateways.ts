import { objectRefOf } from '../../api/index.ts';
import type {
  BalancingPolicyResource,
  FieldPath,
  GatewayListener,
  GatewayResource,
  SecretResource,
  VirtualServiceResource,
} from '../../api/index.ts';
import { compareText } from '../../base/index.ts';
import type { Refusal } from '../../plan/index.ts';
import { shareCertificates } from '../configuration/certificate-list.ts';
import type { ServedCertificate } from '../configuration/certificate-list.ts';
import { remarksOnCertificate } from '../../gateway/pure.ts';
import { PolicyFinder } from './policies.ts';
import type { Way } from './way.ts';
import { isSwitchable, keyOf } from './switch-ports.ts';
import type { Finding, HostListener, SwitchPort, SwitchPorts } from './switch-ports.ts';

export interface GatewayInput {
  readonly gateways: readonly GatewayResource[];
  readonly secrets: readonly SecretResource[];
  readonly balancingPolicies: readonly BalancingPolicyResource[];
  readonly virtualServices: readonly VirtualServiceResource[];
  /** Those that HAProxy cannot use, as `NAMESPACE/SECRET`. @default none */
  readonly refusedCertificates?: ReadonlySet<string> | undefined;
  /** Since 1970. @default it does not matter whether certificates have expired */
  readonly nowMs?: number | undefined;
}

/** A listener of a Gateway and what serves it here: one for each VirtualService with an address of the Gateway. */
export interface OpenListener {
  readonly listener: GatewayListener;
  readonly hostListeners: readonly HostListener[];
}

/**
 * Opens the listeners of Gateways. A Gateway has the addresses of VirtualServices, which bring their connections here. A
 * listener that cannot be served leaves all others as they are.
 * @returns those of each Gateway, by `namespace/name`
 */
export function openGateways(
  input: GatewayInput,
  ports: SwitchPorts,
  refuse: (refusal: Refusal) => void,
): ReadonlyMap<string, readonly OpenListener[]> {
  const secrets = new Map(input.secrets.map((secret) => [keyOf(secret), secret]));
  const policies = new PolicyFinder(input.balancingPolicies, refuse);
  const open = (gateway: GatewayResource, listener: GatewayListener, index: number): OpenListener => {
    const at = ['spec', 'listeners', index];
    const report = ({ path = [], ...finding }: Finding): void =>
      refuse({ object: objectRefOf(gateway), severity: 'error', ...finding, path: [...at, ...path] });
    const way = wayOf(listener);
    const certificates = findCertificates(gateway, listener, {
      secrets,
      refused: input.refusedCertificates,
      nowMs: input.nowMs,
      report,
    });
    const own = {
      hostname: listener.hostname ?? '*',
      way,
      owner: `Gateway ${keyOf(gateway)}`,
      certificates,
      policy: policies.policyOf(gateway),
    };
    const found = findPorts(gateway, listener, input.virtualServices);
    if (found.length === 0) {
      const addresses = gateway.spec.addresses.map(({ value }) => value).join(' or ');
      const message = `No VirtualService of namespace ${gateway.metadata.namespace} has TCP port ${listener.port} on ${addresses}; make one with portGrouping Separate, so that a director brings the connections.`;
      report({ path: ['port'], reason: 'NoVirtualService', message });
    }
    const hostListeners = found.flatMap(({ virtualService, port }) => {
      const opened = ports.open(virtualService, port);
      const outcome = 'listeners' in opened ? addListener(opened, { ...own, routes: new Set() }) : opened;
      if ('routes' in outcome) return [outcome];
      report(outcome);
      return [];
    });
    // Without a certificate it has its hosts and no routes, so that no other listener answers for it.
    const isBroken = (way === 'HTTPS' || way === 'Terminate') && certificates.length === 0;
    return { listener, hostListeners: isBroken ? [] : hostListeners };
  };
  return new Map(
    input.gateways
      .toSorted((a, b) => compareText(keyOf(a), keyOf(b)))
      .map((gateway) => [
        keyOf(gateway),
        gateway.spec.listeners.map((listener, index) => open(gateway, listener, index)),
      ]),
  );
}

function wayOf({ protocol, tls }: GatewayListener): Way {
  return protocol === 'TLS' ? (tls?.mode ?? 'Terminate') : protocol;
}

/** The first Gateway has the host name of a port, and decides whether its clients speak TLS. */
export function addListener({ port, listeners }: SwitchPort, listener: HostListener): HostListener | Finding {
  const [first] = listeners.values();
  if (first !== undefined && (first.way === 'HTTP') !== (listener.way === 'HTTP')) {
    const protocol = first.way === 'HTTP' ? 'HTTP' : 'TLS';
    const message = `Port ${port.port} is ${protocol} for ${first.owner}; use another port.`;
    return { path: ['protocol'], reason: 'ProtocolConflict', message };
  }
  const known = listeners.get(listener.hostname);
  if (known !== undefined) {
    const message = `${known.owner} has ${listener.hostname === '*' ? 'all host names' : listener.hostname} on port ${port.port}; choose another host name.`;
    return { path: ['hostname'], reason: 'HostnameConflict', message };
  }
  listeners.set(listener.hostname, listener);
  return listener;
}

function findPorts(
  { metadata, spec: { addresses } }: GatewayResource,
  listener: GatewayListener,
  virtualServices: readonly VirtualServiceResource[],
) {
  const wanted = new Set(addresses.map(({ value }) => value));
  return virtualServices
    .filter(
      (one) =>
        one.metadata.namespace === metadata.namespace &&
        (one.spec.addresses ?? []).some(({ ip }) => ip !== undefined && wanted.has(ip)),
    )
    .flatMap((virtualService) =>
      virtualService.spec.ports
        .filter((port) => port.port === listener.port && isSwitchable(virtualService, port))
        .map((port) => ({ virtualService, port })),
    );
}

/** A certificate that is missing or broken leaves the others of its listener. */
function findCertificates(
  { metadata }: GatewayResource,
  { hostname, tls }: GatewayListener,
  {
    secrets,
    refused,
    nowMs,
    report,
  }: {
    readonly secrets: ReadonlyMap<string, SecretResource>;
    readonly refused: GatewayInput['refusedCertificates'];
    readonly nowMs: GatewayInput['nowMs'];
    readonly report: (finding: Finding) => void;
  },
): readonly ServedCertificate[] {
  const { namespace } = metadata;
  const found = (tls?.certificateRefs ?? []).flatMap((ref, index) => {
    const path: FieldPath = ['tls', 'certificateRefs', index];
    const refuse = (field: string, reason: string, message: string) => {
      report({ path: [...path, field], reason, message });
      return [];
    };
    if ((ref.namespace ?? namespace) !== namespace)
      return refuse(
        'namespace',
        'RefNotPermitted',
        `A Gateway and its Secrets need the same namespace, here ${namespace}.`,
      );
    const file = `${namespace}/${ref.name}`;
    const secret = secrets.get(file);
    if (secret === undefined)
      return refuse(
        'name',
        'InvalidCertificateRef',
        `There is no Secret ${ref.name} with a valid certificate in namespace ${namespace}, so its hosts are not served.`,
      );
    if (refused?.has(file) === true)
      return refuse(
        'name',
        'InvalidCertificateRef',
        `HAProxy cannot use the certificate of Secret ${ref.name}, so its hosts are not served.`,
      );
    for (const message of remarksOnCertificate(file, secret.spec, { hostname, nowMs }))
      report({ path, reason: 'CertificateUnfit', severity: 'warning', message });
    return [{ file, hostNames: secret.spec.hostNames }];
  });
  return shareCertificates(found, hostname ?? '*');
}

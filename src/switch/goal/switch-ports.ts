import type {
  FieldPath,
  RequestRoute,
  RealServerResource,
  TlsRouteResource,
  VirtualPort,
  VirtualServiceResource,
} from '../../api/index.ts';
import { virtualServiceKeyOf } from '../../api/index.ts';
import { compareText } from '../../base/index.ts';
import type { IpAddress } from '../../base/index.ts';
import { joinPorts } from '../../plan/index.ts';
import type { Refusal } from '../../plan/index.ts';
import type { RequestPolicy } from '../configuration/balancing.ts';
import type { ServedCertificate } from '../configuration/certificate-list.ts';
import type { Way } from './way.ts';

/** The hosts of a port that belong together, as a listener of a Gateway says. */
export interface HostListener {
  /** `www.example.org`, `*.example.org`, or `*` for all. */
  readonly hostname: string;
  readonly way: Way;
  /** Who has asked for it first, for messages. */
  readonly owner: string;
  readonly certificates: readonly ServedCertificate[];
  readonly policy: RequestPolicy | undefined;
  readonly routes: Set<FileRoute>;
}

export type FileRoute = RequestRoute | TlsRouteResource;

/** A port of a VirtualService, and where its connections arrive on this host. */
export interface SwitchPort {
  readonly virtualService: VirtualServiceResource;
  readonly port: VirtualPort;
  readonly binds: readonly string[];
  /** By host name. */
  readonly listeners: Map<string, HostListener>;
}

export type Finding = Pick<Refusal, 'reason' | 'message'> &
  Partial<Pick<Refusal, 'severity'>> & { readonly path?: FieldPath };

export interface PortInput {
  readonly realServers: readonly RealServerResource[];
  /** Undefined: the host is not known, and every RealServer may be on it. */
  readonly ownAddresses: ReadonlySet<string> | undefined;
  /** Where other programs of this host listen, as `198.51.100.1:8080`. @default nowhere */
  readonly takenPorts?: ReadonlySet<string> | undefined;
}

/**
 * Opens ports where the connections of VirtualServices arrive on this host: at those of their RealServers that are addresses of
 * it. After the translation a switch cannot see which virtual address a client meant, so each port needs an address and port of
 * its own.
 */
export class SwitchPorts {
  readonly #input: PortInput;
  readonly #realServers: ReadonlyMap<string | undefined, readonly RealServerResource[]>;
  readonly #ports = new Map<string, SwitchPort>();
  readonly #holders = new Map<string, string>();

  constructor(input: PortInput) {
    this.#input = input;
    this.#realServers = Map.groupBy(input.realServers, virtualServiceKeyOf);
  }

  /** In a stable order. */
  list(): readonly SwitchPort[] {
    return [...this.#ports].toSorted(([a], [b]) => compareText(a, b)).map(([, port]) => port);
  }

  open(virtualService: VirtualServiceResource, port: VirtualPort): SwitchPort | Finding {
    const key = `${keyOf(virtualService)} ${port.port}`;
    const known = this.#ports.get(key);
    if (known !== undefined) return known;
    const { ownAddresses, takenPorts } = this.#input;
    const servers = this.#realServers.get(keyOf(virtualService)) ?? [];
    const binds = servers.flatMap((server) => bindsOf(server, virtualService, port, ownAddresses));
    const taken = binds.find((bind) => (this.#holders.get(bind) ?? key) !== key);
    if (taken !== undefined) {
      const message = `${taken} already gets the connections of ${this.#holders.get(taken)}; give this port of VirtualService ${virtualService.metadata.name} another port in its RealServer.`;
      return { reason: 'PortTaken', message };
    }
    const foreign = binds.find((bind) => takenPorts?.has(bind));
    if (foreign !== undefined) {
      const message = `Another program of this host listens on ${foreign}, so the switch cannot; end it, or choose another port in the RealServer.`;
      return { reason: 'PortTaken', message };
    }
    if (binds.length === 0) return noSwitch(virtualService, port, ownAddresses === undefined);
    for (const bind of binds) this.#holders.set(bind, key);
    const opened = { virtualService, port, binds: binds.toSorted(), listeners: new Map() };
    this.#ports.set(key, opened);
    return opened;
  }
}

/** Ports that a switch can serve: connections of others arrive with another port, or are no streams. */
export function isSwitchable({ spec }: VirtualServiceResource, { protocol, endPort }: VirtualPort): boolean {
  return protocol === 'TCP' && endPort === undefined && spec.portGrouping !== 'Together';
}

function noSwitch({ metadata }: VirtualServiceResource, { port }: VirtualPort, isAnywhere: boolean): Finding {
  return {
    reason: 'NoSwitch',
    severity: isAnywhere ? 'error' : 'warning',
    message: isAnywhere
      ? `VirtualService ${metadata.name} sends port ${port} to no switch; make a RealServer with the address and a free port of the host that runs it.`
      : `No RealServer of VirtualService ${metadata.name} is on this host for port ${port}, so this switch does not serve it.`,
  };
}

/** Addresses and ports of this host where the connections of a virtual port arrive. */
function bindsOf(
  { spec }: RealServerResource,
  virtualService: VirtualServiceResource,
  virtualPort: VirtualPort,
  ownAddresses: ReadonlySet<string> | undefined,
): readonly string[] {
  const isOwn = (ip: IpAddress) => ownAddresses?.has(ip) ?? true;
  const method = spec.forwarding?.method ?? virtualService.spec.forwarding.method;
  const own = (spec.addresses ?? []).filter(isOwn);
  const only = spec.virtualServiceRef?.port;
  const virtualPorts = virtualService.spec.ports.filter(({ name }) => (only ?? name) === name);
  const join = joinPorts(spec.ports, virtualPorts, method);
  const joined =
    join.kind === 'joined' ? join.ports.find(({ virtual }) => virtual === virtualPort) : undefined;
  if (own.length === 0 || joined === undefined) return [];
  // Packets of DR and TUN still have the virtual address, which is on the loopback device of the switch.
  const addresses =
    method === 'NAT'
      ? own
      : (virtualService.spec.addresses ?? []).flatMap(({ ip }) => ip ?? []).filter(isOwn);
  return addresses.map((ip) => formatSocket(ip, joined.port));
}

export function formatSocket(ip: IpAddress, port: number): string {
  return ip.includes(':') ? `[${ip}]:${port}` : `${ip}:${port}`;
}

export function keyOf({
  metadata,
}: {
  readonly metadata: { readonly namespace: string; readonly name: string };
}): string {
  return `${metadata.namespace}/${metadata.name}`;
}

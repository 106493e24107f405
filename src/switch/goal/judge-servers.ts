import type { AddressPoolResource, VirtualServiceResource } from '../../api/index.ts';
import type { IpAddress } from '../../base/index.ts';
import { compilePools, createAddressPolicy } from '../../plan/index.ts';
import type { Refusal } from '../../plan/index.ts';
import { formatSocket } from './switch-ports.ts';

export interface ServerRulesInput {
  readonly virtualServices: readonly VirtualServiceResource[];
  readonly addressPools: readonly AddressPoolResource[];
  readonly ownAddresses: ReadonlySet<string> | undefined;
  /** Where switches listen. A server there would be a loop. */
  readonly binds: ReadonlySet<string>;
}

/** Undefined: it may. */
export type JudgeServer = (
  ip: IpAddress,
  port: number,
  namespace: string,
) => Pick<Refusal, 'reason' | 'message'> | undefined;

/** Whether an address may be a real server, by the rules of the director. */
export function judgeServers({
  addressPools,
  virtualServices,
  ownAddresses = new Set(),
  binds,
}: ServerRulesInput): JudgeServer {
  const pools = compilePools(addressPools, undefined);
  const policy = createAddressPolicy({
    ownAddresses: [...ownAddresses] as IpAddress[],
    uplinks: [],
    unavailableSchedulers: [],
    reservedCidrs: [],
  });
  const vips = new Set(
    virtualServices.flatMap(({ spec }) => (spec.addresses ?? []).flatMap(({ ip }) => ip ?? [])),
  );
  return (ip, port, namespace) => {
    const verdict = policy.judgeRealServer(ip, 'Static') ?? policy.judgeRealServerPort(ip, port, port);
    if (verdict !== undefined)
      return { reason: verdict.reason, message: `${ip} ${verdict.why}; it cannot be a real server.` };
    if (
      vips.has(ip) ||
      pools.list.some(({ addresses }) => addresses.has(ip)) ||
      binds.has(formatSocket(ip, port))
    )
      return { reason: 'AddressIsVirtual', message: `${ip} port ${port} leads back to the switch.` };
    if (pools.realServerSet(namespace).has(ip)) return undefined;
    return {
      reason: 'RealServerNotAllowed',
      message:
        `${ip} lies in no realServerCIDRs of an AddressPool that admits namespace ${namespace}; ` +
        'add its network there if it may receive traffic.',
    };
  };
}

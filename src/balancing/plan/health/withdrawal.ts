import type { AddressPoolResource } from '#api';
import { Caches, emptyMap, type IpAddress } from '#base';
import { routedVipDevice, withdrawnVipLoopback, type VipBinding } from '#host-network/pure';
import { ipSet } from '../addresses/ip-set.ts';
import { vipOrMarkOf, createVipMatcher, type VipOrMark } from '../addresses/mark-allocation.ts';
import type { AcceptedServices, Allocations, DesiredState, DesiredVirtualService } from '../types.ts';

/**
 * Returns the desired state with these VIPs taken off `lvs0`. BGP speakers announce the addresses on `lvs0`, so routers
 * then send clients to other directors. Packets that still arrive are served.
 * @param lost the VIPs to withdraw; undefined withdraws all
 */
export function withdrawRoutedVips(
  desired: DesiredState,
  vipsToWithdraw?: ReadonlySet<IpAddress>,
  caches = new Caches(),
): DesiredState {
  if (vipsToWithdraw?.size === 0 || !hasRoutedVips(desired)) return desired;
  return caches.memo(withVips, desired, {
    vips: caches.memo(withdraw, desired.vips, { lost: vipsToWithdraw && [...vipsToWithdraw] }),
  });
}

const withVips = (desired: DesiredState, { vips }: Pick<DesiredState, 'vips'>): DesiredState => ({
  ...desired,
  vips,
});

/**
 * Moves the routed VIPs in `lost`, or all if that is undefined, to `lo` (`withdrawnVipLoopback`), where BGP does not
 * announce them.
 */
function withdraw(
  vips: readonly VipBinding[],
  { lost }: { readonly lost: readonly IpAddress[] | undefined },
  caches: Caches,
): readonly VipBinding[] {
  const lostSet = lost && new Set(lost);
  return vips.map((binding) =>
    binding.device === routedVipDevice && lostSet?.has(binding.vip) !== false
      ? caches.memo(moveToWithdrawnDevice, binding, {})
      : binding,
  );
}

const moveToWithdrawnDevice = (binding: VipBinding): VipBinding => ({
  ...binding,
  device: withdrawnVipLoopback,
});

export function hasRoutedVips({ vips }: Pick<DesiredState, 'vips'>): boolean {
  return vips.some(({ device }) => device === routedVipDevice);
}

/** Returns the VIPs desired on `lvs0`, without the withdrawn ones, or undefined if the director has no routed VIP. */
export function listRoutedVips({ vips }: Pick<DesiredState, 'vips'>): readonly IpAddress[] | undefined {
  const routed = vips.filter(({ device }) => device === routedVipDevice || device === withdrawnVipLoopback);
  return routed.length === 0
    ? undefined
    : routed.filter(({ device }) => device === routedVipDevice).map(({ vip }) => vip);
}

/**
 * Returns the routed VIPs for which all real servers fail on this director. Another director may still reach them.
 * @param declared the desired state as the objects describe it
 * @param effective the desired state after health checks
 * @param unreached the services whose servers are out of reach although they count as up
 */
export function findLostVips(
  declared: DesiredState,
  effective: DesiredState,
  caches = new Caches(),
  unreached: ReadonlyMap<string, true> = emptyMap,
): ReadonlySet<IpAddress> {
  if (!hasRoutedVips(declared)) return new Set();
  const servicesAfterHealth = caches.join(ifShouldTakeClients, [declared.services, effective.services]);
  const expectedServices = caches.join(emptyIfUnreached, [servicesAfterHealth, unreached]);
  const [down, up] = [
    caches.tally(vipOrMarkIfDown, expectedServices),
    caches.tally(vipOrMarkIfUp, expectedServices),
  ];
  return caches.memo(listLost, down, { up, vips: declared.vips, marks: declared.allocations.marks });
}

/**
 * Selects the services that should take clients according to their objects. That includes one whose only servers were
 * left out because they are other directors (`omitsPeers`). It excludes the internal services that only forward health
 * check probes (`isForProbes`).
 */
function ifShouldTakeClients(declared?: DesiredVirtualService, effective?: DesiredVirtualService) {
  return declared !== undefined &&
    declared.isForProbes !== true &&
    (takesClients(declared) || declared.omitsPeers)
    ? effective
    : undefined;
}

function emptyIfUnreached(
  service?: DesiredVirtualService,
  isUnreached?: true,
): DesiredVirtualService | undefined {
  return service && isUnreached ? { ...service, realServers: emptyMap } : service;
}

const vipOrMarkIfUp = (service: DesiredVirtualService) =>
  takesClients(service) ? [vipOrMarkOf(service)] : [];
const vipOrMarkIfDown = (service: DesiredVirtualService) =>
  takesClients(service) ? [] : [vipOrMarkOf(service)];

type VipsAndMarks = ReadonlyMap<VipOrMark, unknown>;
type ServingInputs = { readonly up: VipsAndMarks } & Pick<DesiredState, 'vips'> & Pick<Allocations, 'marks'>;

function listLost(down: VipsAndMarks, { up, vips, marks }: ServingInputs): ReadonlySet<IpAddress> {
  if (down.size === 0) return new Set();
  const [isDown, isUp] = [createVipMatcher(down, marks), createVipMatcher(up, marks)];
  return new Set(
    vips
      .filter(({ vip, device }) => device === routedVipDevice && isDown(vip) && !isUp(vip))
      .map(({ vip }) => vip),
  );
}

/**
 * Withdraws the VIPs without a working real server, in the pools that ask for it. A floating address (one of a pool's
 * `floatingAddresses`, which needs no service) stays, because a program of the host may serve it.
 * @param effective the desired state after health checks
 */
export function withdrawUnservedVips(effective: DesiredState, caches = new Caches()): DesiredState {
  const { accepted, acceptedServices, allocations, services, vips } = effective;
  const pools = accepted.addressPools.filter(({ spec }) => spec.announce?.routed?.withdrawWithoutServers);
  if (pools.length === 0) return effective;
  const inputs = { up: caches.tally(vipOrMarkIfServed, services), vips, marks: allocations.marks, pools };
  return withdrawRoutedVips(effective, caches.memo(listUnserved, acceptedServices.floating, inputs), caches);
}

function vipOrMarkIfServed(service: DesiredVirtualService): readonly VipOrMark[] {
  // An entry with `refuses` is no server: the director itself refuses its clients.
  const isServed = [...service.realServers.values()].some(
    ({ config, refuses }) => config.weight > 0 && refuses !== true,
  );
  return isServed && service.isForProbes !== true ? [vipOrMarkOf(service)] : [];
}

function listUnserved(
  floating: AcceptedServices['floating'],
  { up, vips, marks, pools }: ServingInputs & { readonly pools: readonly AddressPoolResource[] },
): ReadonlySet<IpAddress> {
  const withdrawable = ipSet(
    [],
    pools.flatMap(({ spec }) => spec.addresses),
  );
  const isUp = createVipMatcher(up, marks);
  return new Set(
    vips.map(({ vip }) => vip).filter((vip) => !isUp(vip) && !floating.has(vip) && withdrawable.has(vip)),
  );
}

function takesClients({ realServers }: DesiredVirtualService): boolean {
  for (const { config } of realServers.values()) if (config.weight > 0) return true;
  return false;
}

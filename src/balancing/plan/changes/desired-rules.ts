import { cacheSlot, emptyMap, isSameList, listEdits, type Caches, type IpAddress } from '#base';
import {
  editPacketRules,
  emptyPacketRules,
  joinAddressRules,
  listChangedAddresses,
  rulesOfVip,
  splitByAddress,
  type AddressRules,
  type PacketRules,
} from '#host-network/pure';
import type { IpvsTable } from '#ipvs/pure';
import { collectNatAnswers, collectRefusalPorts } from '../host/nat-answers.ts';
import { pairServices } from '../host/service-pairs.ts';
import type { Allocations, DesiredState, RuleSources } from '../types.ts';
import { findLeftovers, withLeftovers, type Leftovers } from './leftover-rules.ts';

interface DesiredRulesInput extends RuleSources {
  readonly services: DesiredState['services'];
  /** The kernel's whole table. */
  readonly table: IpvsTable;
  /** Our VIPs that are still bound where they are not wanted. */
  readonly stray: readonly IpAddress[];
  readonly inForce: PacketRules | undefined;
  readonly marks: Allocations['marks'];
}

/** All that the rules of an address follow from. */
interface Sources extends RuleSources {
  readonly leftovers: ReadonlyMap<string, Leftovers>;
  readonly answers: ReturnType<typeof collectNatAnswers>;
  readonly refusals: ReturnType<typeof collectRefusalPorts>;
  readonly stray: ReadonlySet<IpAddress>;
  readonly inForce: PacketRules;
}

const lastRules = cacheSlot<Sources & { readonly rules: PacketRules }>();

/** Computes the iptables rules of a reconcile, for the addresses whose sources have changed since the last one. */
export function computeDesiredRules(input: DesiredRulesInput, caches: Caches): PacketRules {
  const { parts, host, inForce = emptyPacketRules } = input;
  const pairs = pairServices(input, caches);
  const leftovers = caches.map(findLeftovers, pairs);
  const isForwardDenied = host.acceptIn?.some((chain) => chain.endsWith('FORWARD')) === true;
  const answers = collectNatAnswers(
    isForwardDenied && host.leavesFirewall !== true ? pairs : emptyMap,
    caches,
  );
  const refusals = collectRefusalPorts(pairs, caches);
  const sources = { parts, host, leftovers, answers, refusals, stray: new Set(input.stray), inForce };
  const [partsOf, leftoversOf] = [caches.index(vipsOfPart, parts), caches.index(vipsOfLeftovers, leftovers)];

  const slot = caches.slot(lastRules);
  const last = isSameList(slot.last?.host.acceptIn, host.acceptIn) ? slot.last : undefined;
  const copied = last === undefined ? [] : listChangedAddresses(last.inForce, inForce);
  const affected = new Set([
    ...listAffected(last, sources),
    ...copied.filter((vip) => leftoversOf.has(vip) || sources.stray.has(vip)),
  ]);
  const split = new Map<string, ReadonlyMap<IpAddress, AddressRules>>();
  const rulesOf = (vip: IpAddress): AddressRules => {
    const wanted = (partsOf.get(vip) ?? []).map((key) => {
      if (!split.has(key)) split.set(key, splitByAddress(parts.get(key) ?? {}));
      return split.get(key)?.get(vip) ?? {};
    });
    const ofServers = { answers: answers.get(vip) ?? [], refusals: refusals.get(vip) ?? [] };
    return withLeftovers(joinAddressRules([...wanted, ofServers]), {
      vip,
      leftovers: (leftoversOf.get(vip) ?? []).flatMap((key) => leftovers.get(key) ?? []),
      isStray: sources.stray.has(vip),
      inForce: rulesOfVip(inForce, vip),
    });
  };
  caches.visits.count += affected.size;
  const edits = new Map([...affected].map((vip) => [vip, rulesOf(vip)]));
  slot.last = { ...sources, rules: editPacketRules(last?.rules ?? emptyPacketRules, host, edits) };
  return slot.last.rules;
}

function listAffected(last: Sources | undefined, now: Sources): readonly IpAddress[] {
  return [
    ...listEdits(last?.parts, now.parts).flatMap(({ was, is }) => [was, is].flatMap(vipsOfPart)),
    ...listEdits(last?.leftovers, now.leftovers).flatMap(({ was, is }) => [was, is].flatMap(vipsOfLeftovers)),
    ...[...listEdits(last?.answers, now.answers), ...listEdits(last?.refusals, now.refusals)].flatMap(
      ({ was, is }) => (is ?? was)?.[0]?.network ?? [],
    ),
    ...[...now.stray, ...(last?.stray ?? [])].filter((vip) => now.stray.has(vip) !== last?.stray.has(vip)),
  ];
}

function vipsOfPart({
  vips = [],
  claims = [],
  sourceVips = [],
  remotePorts = [],
}: Partial<AddressRules> = {}): readonly IpAddress[] {
  return [...vips, ...sourceVips, ...[...claims, ...remotePorts].map(({ vip }) => vip)];
}

function vipsOfLeftovers(leftovers: Leftovers | undefined): readonly IpAddress[] {
  return leftovers?.spans.map(({ vip }) => vip) ?? [];
}

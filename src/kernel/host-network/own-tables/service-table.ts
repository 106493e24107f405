/**
 * Chooses what the tables `ip lvs-operator` and `ip6 lvs-operator` contain. Releases since 0.3.0 replace or delete tables
 * of these names, so a rollback leaves no outdated source ranges behind.
 */
import { isEqualJson, type IpFamily } from '#base';
import { ipFamilies } from '../netfilter/iptables-commands.ts';
import { isNative, isOwnTable, listTables, type BaseChain } from '../netfilter/nftables-client.ts';
import type { NetfilterBackend } from '../netfilter/rule-change-probe.ts';
import type { Trait } from '../rules/address-rules.ts';
import { emptyPacketRules, hasTrait, indexRules } from '../rules/packet-rules.ts';
import { inputDevices } from '../rules/vrrp-relay-rules.ts';
import type { NatChainName, PacketRules, VrrpRelayPath } from '../types.ts';
import { families } from './expressions.ts';
import { FamilyTable, type Nftables } from './family-table.ts';
import { otherPortsPart, sourceRangesPart } from './guard-parts.ts';
import { exactMarksPart, interceptedPart, keptConnectionsPart, spentMarksPart } from './mark-parts.ts';
import { bypassPart, bypassPriority, clientAddressesPart } from './nat-bypass.ts';
import { sourceNatPart, type Shortcuts } from './source-nat-part.ts';
import type { TablePart } from './table-part.ts';

export interface Surroundings {
  /** That of our iptables rules, which take care of its own nat table. */
  readonly backend: NetfilterBackend;
  /** Whether another table drops INVALID packets. */
  readonly hidesInvalid?: boolean;
  /** Whether NAT would work untracked, and so unseen by any `masquerade`, had the director not turned tracking on. */
  readonly keepsClientAddresses?: boolean;
  /** Whether a pod network accepts packets before LVS-GUARD, which cannot move ahead of it. */
  readonly isBehindPodNetwork?: boolean;
  /** The chains of iptables' table `nat` in which no foreign rule precedes ours. */
  readonly leadingNatChains?: readonly NatChainName[];
  /** See the function of this name. */
  readonly acceptsInMangle?: boolean;
  /** The relay that iptables has. Failover adds it to the planned rules. */
  readonly passing?: VrrpRelayPath | undefined;
}

export class ServiceTable {
  /** The chains that were wanted at the last call, and that the kernel has refused. */
  refusedChains: readonly string[] = [];
  readonly #nftables: Nftables;
  readonly #tables: Readonly<Record<IpFamily, FamilyTable>>;
  #last:
    | {
        readonly rules: PacketRules;
        readonly chains: readonly BaseChain[];
        readonly surroundings: Surroundings;
        readonly left: readonly string[];
      }
    | undefined;

  constructor(nftables: Nftables) {
    this.#nftables = nftables;
    this.#tables = { IPv4: new FamilyTable(nftables, 'IPv4'), IPv6: new FamilyTable(nftables, 'IPv6') };
  }

  /**
   * Creates, repairs or removes our table. A failure does not throw, because iptables serves and guards without it.
   * @returns the tables that can still translate packets for VIPs
   */
  apply(rules: PacketRules, surroundings: Surroundings): readonly string[] {
    const chains = this.#nftables.listBaseChains();
    const last = this.#last;
    const tables = Object.values(this.#tables);
    const isSame =
      last?.rules === rules && last.chains === chains && isEqualJson(last.surroundings, surroundings);
    if (isSame && !tables.some(({ isEdited }) => isEdited)) return last.left;
    if (last?.chains !== chains) for (const table of tables) table.forgetRefusals();
    const foreign = chains.filter(
      (chain) =>
        chain.ruleCount > 0 && !isOwnTable(chain) && (surroundings.backend !== 'nft' || isNative(chain)),
    );
    const refused: string[] = [];
    const left = listTables(
      ipFamilies.flatMap((family) => {
        const ofFamily = foreign.filter((chain) => [families[family].name, 'inet'].includes(chain.family));
        const bypass = chooseBypass(rules, family, ofFamily, surroundings);
        const parts = [
          ...(bypass === undefined ? [] : [bypass]),
          ...chooseParts(rules, family, ofFamily, surroundings),
          ...chooseMarkParts(rules, family, surroundings),
        ];
        const inPlace = this.#tables[family].keep(parts, rules);
        for (const part of parts)
          if (!inPlace.includes(part)) refused.push(...part.chains.map(({ name }) => name));
        if (bypass === undefined) return [];
        return ofFamily.filter(
          ({ canTranslate, priority }) =>
            canTranslate && (!inPlace.includes(bypass) || priority <= bypassPriority),
        );
      }),
    );
    this.refusedChains = refused;
    this.#last = { rules, chains, surroundings, left };
    return left;
  }

  remove(): void {
    this.apply(emptyPacketRules, { backend: 'nft' });
  }
}

const canMasquerade = (chain: BaseChain): boolean => chain.canMasquerade;

function chooseParts(
  rules: PacketRules,
  family: IpFamily,
  foreign: readonly BaseChain[],
  { keepsClientAddresses = false, isBehindPodNetwork = false, leadingNatChains = [] }: Surroundings,
): readonly TablePart[] {
  if (!hasTrait(rules, 'vips', family)) return [];
  const parts: TablePart[] = [];
  if (hasTrait(rules, 'restricted', family)) parts.push(sourceRangesPart(family));
  if (isBehindPodNetwork) parts.push(otherPortsPart(family, hasTrait(rules, 'ftp', family)));
  const protocols = (['TCP', 'UDP', 'SCTP'] as const).filter((protocol) => hasTrait(rules, protocol, family));
  if (hasTrait(rules, 'sourceNat', family))
    parts.push(sourceNatPart(family, protocols, chooseShortcuts(rules, family, foreign, leadingNatChains)));
  // Beside an SNAT service, every release has let the host's own rules translate NAT services.
  if (keepsClientAddresses && !hasTrait(rules, 'sourceNat') && foreign.some(canMasquerade))
    parts.push(clientAddressesPart(family));
  return parts;
}

/** A set takes the work of a tree only where it decides alike, and hides no connection from a foreign rule. */
function chooseShortcuts(
  rules: PacketRules,
  family: IpFamily,
  foreign: readonly BaseChain[],
  leading: readonly NatChainName[],
): Shortcuts {
  const { acceptIn = [], uplinks = [] } = indexRules(rules).host;
  const has = (trait: Trait): boolean => hasTrait(rules, trait, family);
  // Beside native DNAT, `bypassPart` does the same. Addresses that other programs use too keep their DNAT.
  const keeps =
    acceptIn.includes(`${family} PREROUTING`) &&
    leading.includes('PREROUTING') &&
    !foreign.some(({ canTranslate }) => canTranslate) &&
    !has('sharedVips');
  return {
    keptUplinks: keeps && has('TCP') ? uplinks : [],
    // Only LVS-SNAT can translate to a VIP.
    translates:
      has('TCP') && leading.includes('POSTROUTING') && !foreign.some(canMasquerade) && !has('sourceVips'),
  };
}

function chooseMarkParts(
  rules: PacketRules,
  family: IpFamily,
  { acceptsInMangle = false, passing }: Surroundings,
): readonly TablePart[] {
  const { interceptions = [] } = indexRules(rules).host;
  const intercepted = interceptions.filter((one) => one.family === family);
  if (!hasTrait(rules, 'claims', family) && intercepted.length === 0) return [];
  const setsMarks = (['marked', 'probed', 'servedHere'] as const).some((trait) => hasTrait(rules, trait));
  const parts = setsMarks || interceptions.length > 0 ? [spentMarksPart] : [];
  if (hasTrait(rules, 'marked', family) || intercepted.length > 0) parts.push(exactMarksPart(family));
  if (!acceptsInMangle) return parts;
  if (passing !== undefined && hasTrait(rules, 'relayed', family))
    parts.push(keptConnectionsPart(family, inputDevices(passing)));
  if (intercepted.length > 0) parts.push(interceptedPart(intercepted));
  return parts;
}

function chooseBypass(
  rules: PacketRules,
  family: IpFamily,
  foreign: readonly BaseChain[],
  { hidesInvalid = false }: Surroundings,
): TablePart | undefined {
  const { host } = indexRules(rules);
  const wanted = {
    keepsDestination: foreign.some(({ canTranslate }) => canTranslate),
    keepsSource: rules.directTracking !== undefined && foreign.some(canMasquerade),
    hidesInvalid,
  };
  if (!hasTrait(rules, 'evading', family) || !Object.values(wanted).includes(true)) return undefined;
  // Beside kube-proxy, the packets of local pods are left to it.
  const hasProxy = host.acceptIn?.includes(`${family} PREROUTING`) === true;
  return bypassPart({
    ...wanted,
    family,
    hasPorts: hasTrait(rules, 'openVips', family),
    uplinks: hasProxy ? (host.uplinks ?? []) : undefined,
  });
}

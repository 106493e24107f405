/**
 * Keeps NAT in the nftables tables of other programs, such as Podman, Docker or portmap, away from VIPs. An iptables
 * rule cannot: after its ACCEPT the other tables still follow, and NAT services need conntrack. So a table of our own
 * comes before them all. It exists only beside such a table, because it would otherwise enable conntrack.
 * It also hides the state INVALID of packets for VIPs from a firewall that would drop them.
 *
 * The table is written by netlink, since hosts may lack `nft`. It translates each VIP to itself, because only that
 * stops the nat chains of other tables. VIPs and ports are elements of sets. A new process, or a foreign edit of a set,
 * replaces the table in one transaction.
 */
import { ipFamily, isEqualJson, type IpAddress, type IpFamily } from '#base';
import { emptyPacketRules, indexRules, listChangedAddresses, rulesOfVip } from '../rules/packet-rules.ts';
import type { PacketRules } from '../types.ts';
import { ipFamilies } from './iptables-commands.ts';
import {
  bypassPriority,
  bypassTable,
  encodeBypass,
  encodeElements,
  encodeRemoval,
  outlineBypass,
  portElements,
  vipElement,
  type Bypass,
  type SetElement,
} from './nat-bypass-codec.ts';
import { isNative, listTables, type BaseChain, type NftablesClient } from './nftables-client.ts';
import type { NetfilterBackend } from './rule-change-probe.ts';

const familyNames = { IPv4: 'ip', IPv6: 'ip6' } as const;

type Nftables = Pick<NftablesClient, 'listBaseChains' | 'countSetEdits' | 'commit'>;

/** Our table of one family after our last commit. A new process knows none, and replaces it in one transaction. */
interface Written {
  readonly bypass: Bypass;
  readonly rules: PacketRules;
  readonly setEdits: number;
}

export class NatBypass {
  readonly #nftables: Nftables;
  readonly #written = new Map<IpFamily, Written>();
  #last:
    | {
        readonly rules: PacketRules;
        readonly chains: readonly BaseChain[];
        readonly hidesInvalid: boolean;
        readonly left: readonly string[];
      }
    | undefined;

  constructor(nftables: Nftables) {
    this.#nftables = nftables;
  }

  /**
   * Creates, repairs or removes our table. A failure does not throw, because most ports are served without the table.
   * @param backend that of our iptables rules, which take care of its own nat table
   * @returns the tables that can still translate packets for VIPs
   */
  apply(rules: PacketRules, backend: NetfilterBackend, hidesInvalid = false): readonly string[] {
    const chains = this.#nftables.listBaseChains();
    const isUnedited = [...this.#written].every(
      ([family, { setEdits }]) => setEdits === this.#countSetEdits(family),
    );
    const last = this.#last;
    if (isUnedited && last?.rules === rules && last.chains === chains && last.hidesInvalid === hidesInvalid)
      return last.left;
    const foreign = chains.filter(
      (chain) => chain.ruleCount > 0 && chain.table !== bypassTable && (backend !== 'nft' || isNative(chain)),
    );
    const left = listTables(
      ipFamilies.flatMap((family) => {
        const ofFamily = foreign.filter((chain) => [familyNames[family], 'inet'].includes(chain.family));
        const rivals = ofFamily.filter(({ canTranslate }) => canTranslate);
        const bypass = computeBypass(rules, family, {
          keepsDestination: rivals.length > 0,
          keepsSource:
            rules.directTracking !== undefined && ofFamily.some(({ canMasquerade }) => canMasquerade),
          hidesInvalid,
        });
        if (bypass === undefined) {
          this.#written.delete(family);
          if (!this.#hasChains(family, [])) this.#nftables.commit(encodeRemoval(family));
          return [];
        }
        const isInPlace = this.#edit(bypass, rules) || this.#replace(bypass, rules);
        if (isInPlace) this.#written.set(family, { bypass, rules, setEdits: this.#countSetEdits(family) });
        else this.#written.delete(family);
        return rivals.filter(({ priority }) => !isInPlace || priority <= bypassPriority);
      }),
    );
    this.#last = { rules, chains, hidesInvalid, left };
    return left;
  }

  remove(): void {
    this.apply(emptyPacketRules, 'nft');
  }

  /** Writes the elements of the VIPs that have changed. @returns whether that was enough */
  #edit(bypass: Bypass, rules: PacketRules): boolean {
    const { family } = bypass;
    const last = this.#written.get(family);
    if (last === undefined || !isEqualJson(last.bypass, bypass)) return false;
    const vips = listChangedAddresses(last.rules, rules).filter((vip) => ipFamily(vip) === family);
    const [before, after] = [listElements(last.rules, vips), listElements(rules, vips)];
    const [removed, added] = [without(before, after), without(after, before)];
    if (last.setEdits !== this.#countSetEdits(family)) return false;
    const edits = removed.length + added.length;
    if (edits > 0)
      this.#nftables.commit([
        ...encodeElements(family, 'DELSETELEM', removed),
        ...encodeElements(family, 'NEWSETELEM', added),
      ]);
    return (
      this.#hasChains(family, outlineBypass(bypass)) && this.#countSetEdits(family) === last.setEdits + edits
    );
  }

  /** @returns whether the kernel has accepted the table */
  #replace(bypass: Bypass, rules: PacketRules): boolean {
    const { family } = bypass;
    const vips = indexRules(rules).normal.vips.filter((vip) => ipFamily(vip) === family);
    const setEdits = this.#countSetEdits(family);
    this.#nftables.commit([
      ...encodeRemoval(family),
      ...encodeBypass(bypass),
      ...encodeElements(family, 'NEWSETELEM', listElements(rules, vips)),
    ]);
    return this.#hasChains(family, outlineBypass(bypass)) && this.#countSetEdits(family) > setEdits;
  }

  #hasChains(family: IpFamily, outline: readonly string[]): boolean {
    const ours = this.#nftables
      .listBaseChains()
      .filter((chain) => chain.table === bypassTable && chain.family === familyNames[family]);
    return isEqualJson(
      ours.map(({ name, ruleCount }) => `${name} ${ruleCount}`),
      outline,
    );
  }

  #countSetEdits(family: IpFamily): number {
    return this.#nftables.countSetEdits(familyNames[family], bypassTable);
  }
}

/** Addresses that other programs use too keep their DNAT, as in `renderEvasion`. */
function listElements(rules: PacketRules, addresses: readonly IpAddress[]): readonly SetElement[] {
  return addresses.flatMap((address) => {
    const { vips, claims, sharedVips, openVips } = rulesOfVip(rules, address);
    if (sharedVips.length > 0) return [];
    return openVips.length > 0 ? claims.flatMap(portElements) : vips.map(vipElement);
  });
}

function without(elements: readonly SetElement[], others: readonly SetElement[]): readonly SetElement[] {
  const format = ({ set, key }: SetElement): string => `${set} ${key.join()}`;
  const excluded = new Set(others.map(format));
  return elements.filter((element) => !excluded.has(format(element)));
}

function computeBypass(
  rules: PacketRules,
  family: IpFamily,
  wanted: Pick<Bypass, 'keepsDestination' | 'keepsSource' | 'hidesInvalid'>,
): Bypass | undefined {
  const { host, traits } = indexRules(rules);
  if (!traits.has(`${family} evading`) || !Object.values(wanted).includes(true)) return undefined;
  // Beside kube-proxy, the packets of local pods are left to it.
  const hasProxy = host.acceptIn?.includes(`${family} PREROUTING`) === true;
  return {
    ...wanted,
    family,
    hasPorts: traits.has(`${family} openVips`),
    uplinks: hasProxy ? (host.uplinks ?? []) : undefined,
  };
}

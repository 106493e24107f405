/**
 * Keeps our packet marks right beside pod networks, which take the first place in iptables back. These chains follow
 * theirs in a table of their own, so every network policy still applies.
 */
import type { IpFamily } from '#base';
import {
  interceptMarks,
  isLegacyMark,
  legacyMarkBase,
  ownClientMark,
  vrrpRelayMarks,
  policyBits,
  serviceMarkBase,
  serviceMarkMask,
} from '../marks.ts';
import { relayedPorts } from '../rules/port-spans.ts';
import type { Interception } from '../types.ts';
import {
  accept,
  compare,
  hasDnat,
  hostOrder,
  isTcp,
  loadMeta,
  mask,
  matchConntrack,
  matchInterface,
  matchLocalDestination,
  matchMark,
  matchRequestsMarked,
  setMark,
  storeMark,
  type Rule,
} from './expressions.ts';
import { lookUpPorts, portElements, portSets, type TablePart } from './table-part.ts';
import { nftablesChains } from '../own-chains.ts';

const ESTABLISHED = 2;
const RELATED = 4;
const isKnown = matchConntrack('state', ESTABLISHED | RELATED);
const afterMangle = { type: 'filter', hook: 'prerouting', priority: -149 } as const;
/** Between the table `filter` and IPVS. */
const afterFilter = { type: 'filter', hook: 'input', priority: 91 } as const;
const afterNat = { type: 'filter', hook: 'postrouting', priority: 110 } as const;

function matchMarks(value: number, bits: number): Rule {
  return [loadMeta('mark'), mask(hostOrder(bits)), compare('==', hostOrder(value))];
}

/**
 * An overlay such as VXLAN gives the outer packet the mark of the inner one. IPVS would balance that packet too, and
 * possibly into the overlay again until the kernel hangs. Our policy routing would divert it.
 */
export const spentMarksPart: TablePart = {
  key: 'spent marks',
  sets: [],
  chains: [
    {
      name: nftablesChains.spentMarks.name,
      base: afterNat,
      rules: [
        [...matchMark(0), accept],
        [...matchInterface('oifname', '==', 'lo'), accept],
        ...[
          matchMarks(serviceMarkBase, serviceMarkMask & ~policyBits),
          matchMarks(interceptMarks.first, interceptMarks.mask & ~policyBits),
          matchMarks(legacyMarkBase, 0xffff0000),
          matchMarks(ownClientMark, ~policyBits),
        ].map((match) => [...match, ...setMark(0)]),
      ],
    },
  ],
  listElements: () => [],
};

/** What LVS-JUDGE does for the connections of a former master, whose packets Calico accepts before it. */
export function keptConnectionsPart(family: IpFamily, devices: readonly string[]): TablePart {
  const stem = 'relayed-';
  const rules = devices.flatMap((device) =>
    lookUpPorts(stem, family).map((isRelayed) => [
      ...matchInterface('iifname', '==', device),
      ...isRelayed,
      ...isKnown,
      ...matchLocalDestination('!='),
      ...setMark(vrrpRelayMarks.here),
    ]),
  );
  return {
    key: `kept connections ${devices.join()}`,
    sets: portSets(stem),
    chains: [
      {
        name: nftablesChains.keptConnections.name,
        base: afterMangle,
        rules: [[...hasDnat, accept], ...rules],
      },
    ],
    listElements: (own) => relayedPorts(own).flatMap((span) => portElements(stem, span)),
  };
}

/** The same for the open connections of transparent caches. See `renderVerdict`. */
export function interceptedPart(interceptions: readonly Interception[]): TablePart {
  const taking = interceptions.filter(({ action }) => action !== 'Route');
  const rules = taking.map(({ mark, action }) => [
    ...(action === 'Serve' ? [] : isTcp),
    ...matchConntrack('state', ESTABLISHED),
    ...matchRequestsMarked(mark),
    ...setMark(mark),
  ]);
  return {
    key: `intercepted ${taking.map(({ mark, action }) => mark + action).join()}`,
    sets: [],
    chains: [{ name: nftablesChains.intercepted.name, base: afterMangle, rules }],
    listElements: () => [],
  };
}

/** A policy that admits a packet of a local pod adds a bit to its mark, and IPVS would then find no service. */
export function exactMarksPart(family: IpFamily): TablePart {
  const stem = 'marked-';
  const isIntercepted = matchMarks(interceptMarks.first, interceptMarks.mask & ~policyBits);
  const hasBits = [loadMeta('mark'), mask(hostOrder(policyBits)), compare('!=', hostOrder(0))];
  const clear = [loadMeta('mark'), mask(hostOrder(~policyBits)), storeMark];
  const rules = [...lookUpPorts(stem, family), isIntercepted].map((match) => [
    ...hasBits,
    ...match,
    ...clear,
  ]);
  return {
    key: 'exact marks',
    sets: portSets(stem),
    chains: [{ name: nftablesChains.exactMarks.name, base: afterFilter, rules }],
    listElements: ({ claims }) =>
      claims
        .filter(({ mark }) => mark !== undefined && !isLegacyMark(mark))
        .flatMap((claim) => portElements(stem, claim)),
  };
}

/** Fills in the tables of the plan's README with the results of `exitOf`. The text above them is written by hand. */
import { readFileSync } from 'node:fs';
import {
  exitOf,
  type LeaveReason,
  type ServerExit,
  type ExitContext,
} from '../src/balancing/plan/changes/exits.ts';
import { defaultDrainSettings, type ServerFault } from '../src/balancing/plan/types.ts';
import type { GeneratedFile } from './generated-file.ts';

const path = 'src/balancing/plan/README.md';
const marker = '<!-- "npm run generate" writes the rest of this page from the results of exitOf. -->';

type Fault = ServerFault | undefined;
const faults: readonly Fault[] = ['Refusing', 'Silent', 'Broken'];
const anyFault: readonly Fault[] = [undefined, ...faults];

/** What each reason to leave means, and the faults with which it occurs. */
const leaveReasons: Record<LeaveReason, readonly [meaning: string, faults: readonly Fault[]]> = {
  Removed: ['No object names it any more.', [undefined]],
  Drained: ['The user has drained it.', [undefined]],
  Terminating: ['Its pod is terminating.', anyFault],
  Unready: ['Its pod is not ready.', anyFault],
  Failed: ['It fails or declines its check.', anyFault],
  ForceRemoved: ['It must go at once, as with `onFailure: Remove`.', anyFault],
  Serving: ['It has the weight 0, and fails its check while it has connections.', faults],
  Standby: ['It is not needed now, such as a sorry server.', anyFault],
  LastResort: ['It serves only while no other does, as on a cordoned node.', anyFault],
  Moved: ['It goes on in another IPVS service, as after a change of `portGrouping`.', anyFault],
  Inherited: ['A new master has added it, only for its synchronized connections.', [undefined]],
};

const usual: ExitContext = {
  config: { scheduler: 'wlc' },
  drain: defaultDrainSettings,
  udpPorts: 1,
  hasFlows: false,
  hasOtherServers: true,
};

const variations: Record<string, Partial<ExitContext>> = {
  'The scheduler is `sh`.': { config: { scheduler: 'sh' } },
  'The scheduler is `dh`.': { config: { scheduler: 'dh' } },
  '`drain.timeoutSeconds` is not the default.': { drain: { ...defaultDrainSettings, timeoutMs: 60_000 } },
  'The IPVS service has several UDP ports.': { udpPorts: 2 },
  'The server has UDP flows.': { hasFlows: true },
  'No other server takes clients.': { hasOtherServers: false },
};

const fields = ['tcp', 'udp', 'stickyClients', 'isLost', 'endsMixedFlows', 'keepsPlace'] as const;
const reasons = Object.keys(leaveReasons) as LeaveReason[];

const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
const head = (cells: readonly string[]): string[] => [row(cells), `|${'---|'.repeat(cells.length)}`];
const code = (name: string): string => `\`${name}\``;
const show = (value: ServerExit[keyof ServerExit]): string =>
  typeof value === 'boolean' ? (value ? 'yes' : 'no') : (value ?? 'either');
const listFaults = (list: readonly Fault[]): string => list.map((fault) => fault ?? 'none').join(', ');

/** One row for each reason, or several where its faults have different results. */
function renderUsualRows(reason: LeaveReason): string[] {
  const [meaning, possible] = leaveReasons[reason];
  const byResult = Map.groupBy(possible, (fault) =>
    fields.map((field) => show(exitOf(reason, fault, usual)[field])).join(' | '),
  );
  return [...byResult].map(([result, list], index) =>
    row([code(reason), index === 0 ? meaning : '', listFaults(list), result]),
  );
}

/** One row for each way in which the results of a variation differ from the usual ones. */
function renderVariationRows([title, variation]: readonly [string, Partial<ExitContext>]): string[] {
  const cases = reasons.flatMap((reason) => leaveReasons[reason][1].map((fault) => ({ reason, fault })));
  const byDifference = Map.groupBy(cases, ({ reason, fault }) => {
    const exit = exitOf(reason, fault, { ...usual, ...variation });
    const differing = fields.filter((field) => exit[field] !== exitOf(reason, fault, usual)[field]);
    return differing.map((field) => `${code(field)}: ${show(exit[field])}`).join(', ');
  });
  byDifference.delete('');
  return [...byDifference].map(([difference, affected], index) => {
    const faultsOf = (reason: LeaveReason): string => {
      const list = affected.flatMap((item) => (item.reason === reason ? [item.fault] : []));
      return list.length === leaveReasons[reason][1].length ? '' : ` with the fault ${listFaults(list)}`;
    };
    const byFaults = Map.groupBy(new Set(affected.map(({ reason }) => reason)), faultsOf);
    const servers = [...byFaults].map(([suffix, list]) => list.map(code).join(', ') + suffix);
    return row([index === 0 ? title : '', servers.join('; '), difference]);
  });
}

export function renderExitTable(): GeneratedFile {
  const [written] = readFileSync(new URL(`../${path}`, import.meta.url), 'utf8').split(marker);
  const lines = [
    marker,
    '',
    'These are the results with default settings, one UDP port without flows, and another server that takes clients:',
    '',
    ...head(['reason', 'the server', 'fault', ...fields.map(code)]),
    ...reasons.flatMap(renderUsualRows),
    '',
    'Other circumstances change them as follows:',
    '',
    ...head(['circumstance', 'servers', 'result']),
    ...Object.entries(variations).flatMap(renderVariationRows),
  ];
  return { path, content: `${written}${lines.join('\n')}\n` };
}

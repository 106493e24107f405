import {
  usesConnectionCounts,
  readRealServerStatus,
  readVirtualServiceStatus,
  findLoadWeightProblem,
  type RealServerResource,
  type VirtualServiceResource,
} from '#api';
import { formatShortList, objectKey } from '#base';
import type { ExplainedServer, WeightsExplanation } from '#weight-pools';
import { weightReasons } from '#weight';
import { wrapText, pageWidth } from '../fold-text.ts';
import { formatWideTable } from './screen.ts';

/**
 * Formats the output of `weights explain` for one VirtualService: the measurements, the steps of the computation, and
 * the weights.
 */
export function formatWeightsExplanation(explanation: WeightsExplanation): string {
  const { virtualService, scheduler, policy, verdict: loadState, warnings, servers } = explanation;
  const head = [
    wrapText(
      `VirtualService ${virtualService}: weightPolicy ${policy.type}${formatBounds(policy)}, scheduler ${scheduler}`,
    ),
    wrapText(
      `${loadState.isFromLoad ? 'yes' : 'no'} (${loadState.reason}). ${loadState.message}`,
      labelOf('computed'),
    ),
    ...formatMetrics(explanation),
    wrapText(formatDirectors(explanation), labelOf('connections')),
    ...warnings.map((warning) => wrapText(warning, labelOf('warning'))),
  ];
  if (servers.length === 0) return `${head.join('\n')}\n\nNo real server found.\n`;
  const sections = [head.join('\n'), formatTable(servers), ...servers.map(formatServer)];
  return `${sections.join('\n\n')}\n`;
}

/** Formats the weights of a VirtualService that has no load-based weights. */
export function formatStaticWeights(
  virtualService: VirtualServiceResource,
  realServers: readonly RealServerResource[],
): string {
  const { metadata, spec } = virtualService;
  const type = spec.weightPolicy?.type ?? 'Static';
  const why =
    type === 'Static'
      ? 'its weights are static'
      : `its weights are static: ${findLoadWeightProblem(spec.scheduler)}`;
  const rows = realServers.map((realServer) => [
    realServer.metadata.name,
    realServer.spec.state === 'Drained'
      ? `${realServer.spec.weight}, drained`
      : String(realServer.spec.weight),
    readRealServerStatus(realServer).endpointsReady ?? '-',
  ]);
  const head = wrapText(
    `VirtualService ${objectKey(metadata)}, scheduler ${spec.scheduler}: ${why}. Each endpoint has the weight of its RealServer. "lvs-operator weights explain" without a name says which policy fits.`,
  );
  return `${head}\n\n${rows.length === 0 ? 'No real servers.' : formatWideTable(['REAL SERVER', 'WEIGHT', 'ENDPOINTS READY'], rows)}\n`;
}

/**
 * Formats the weights from the statuses of RealServers, which lack the measurements and the steps of the computation.
 * @param addresses the servers to show, or none for all
 */
export function formatWeightsFromStatuses(
  virtualService: VirtualServiceResource,
  realServers: readonly RealServerResource[],
  addresses: readonly string[],
): string {
  const { metadata, spec } = virtualService;
  const { type = 'Static' } = spec.weightPolicy ?? {};
  const condition = readVirtualServiceStatus(virtualService).conditions.find(
    (candidate) => candidate.type === 'WeightsFromLoad',
  );
  const loadStateText =
    condition === undefined
      ? 'not known yet'
      : `${condition.status === 'True' ? 'yes' : 'no'} (${condition.reason}). ${condition.message}`;
  const rows = realServers.flatMap((realServer) =>
    readRealServerStatus(realServer)
      .endpoints.filter(({ address }) => addresses.length === 0 || addresses.includes(address))
      .map(({ address, podName, configuredWeight, advisedWeight, effectiveWeight, weightReason }) => ({
        address,
        podName,
        configuredWeight,
        advisedWeight,
        effectiveWeight,
        reason: weightReason ?? '-',
      })),
  );
  return [
    wrapText(`VirtualService ${objectKey(metadata)}: weightPolicy ${type}, scheduler ${spec.scheduler}`),
    `${wrapText(loadStateText, labelOf('computed'))}\n`,
    `${rows.length === 0 ? 'No real server found.' : formatTable(rows)}\n`,
    ...[...new Set(rows.map(({ reason }) => reason))].flatMap((reason) => {
      const text = (weightReasons as Readonly<Record<string, string>>)[reason];
      return text === undefined ? [] : [wrapText(text, `${reason}: `)];
    }),
    '',
  ].join('\n');
}

function formatBounds({ base, minPercent, maxPercent, type }: WeightsExplanation['policy']): string {
  if (type !== 'CapacityEstimate' && type !== 'InFlight') return '';
  return ` (${base === undefined ? '' : `base ${base}, `}${minPercent ?? 10} to ${maxPercent ?? 400} %)`;
}

function formatMetrics({ metrics }: WeightsExplanation): readonly string[] {
  if (metrics === undefined) return [wrapText('not used by this policy', labelOf('metrics'))];
  const { source, query, failure } = metrics;
  return [
    wrapText(`${source}${failure === undefined ? '' : `, fails: ${failure}`}`, labelOf('metrics')),
    ...(query === undefined ? [] : [wrapText(query, labelOf('query'))]),
  ];
}

function formatDirectors({ directors, policy }: WeightsExplanation): string {
  if (!usesConnectionCounts(policy)) return 'not used by this policy';
  const working = directors.filter(({ failure }) => failure === undefined).map(({ name }) => name);
  const failures = directors.flatMap(({ name, failure }) =>
    failure === undefined ? [] : [`${name} fails: ${failure}`],
  );
  const reporting =
    working.length === 0 ? 'no director reports them' : `from ${formatShortList(working, maxNames)}`;
  return [reporting, ...failures.slice(0, maxNames)].join('; ');
}

const maxNames = 5;

type Row = Pick<ExplainedServer, 'address' | 'reason'> & {
  readonly [Name in 'configuredWeight' | 'advisedWeight' | 'effectiveWeight']?: number | undefined;
} & { readonly podName?: string | undefined };

/** Omits the pod names if they make the table too wide. */
function formatTable(servers: readonly Row[]): string {
  const rows = (hasPods: boolean): string =>
    formatWideTable(
      ['REAL SERVER', ...(hasPods ? ['POD'] : []), 'CONFIGURED', 'ADVISED', 'EFFECTIVE', 'REASON'],
      servers.map(({ address, podName = '-', configuredWeight, advisedWeight, effectiveWeight, reason }) => [
        address,
        ...(hasPods ? [podName] : []),
        ...[configuredWeight, advisedWeight, effectiveWeight].map((weight) => String(weight ?? '-')),
        reason,
      ]),
    );
  const whole = rows(servers.some(({ podName }) => podName !== undefined));
  return whole.split('\n').every((line) => line.length <= pageWidth) ? whole : rows(false);
}

function formatServer(server: ExplainedServer): string {
  const { address, podName, realServer, because, configuredWeight, advisedWeight, effectiveWeight, steps } =
    server;
  const origin =
    podName === undefined ? `RealServer ${realServer}` : `pod ${podName} of RealServer ${realServer}`;
  const lines = steps.map(({ step, value, text }) =>
    wrapText(text, `  ${step.padEnd(15)} ${formatValue(value).padStart(9)}  `),
  );
  const result = `configured ${configuredWeight}, advised ${advisedWeight ?? 'none'}, effective ${effectiveWeight}: ${because}`;
  return [wrapText(`${address}, ${origin}`), ...lines, wrapText(result, '  => ')].join('\n');
}

function formatValue(value: number | undefined): string {
  if (value === undefined) return '-';
  return Number.isInteger(value) ? String(value) : String(Number(value.toPrecision(4)));
}

function labelOf(name: string): string {
  return `  ${name.padEnd(18)}`;
}

import { formatCount } from '#base';
import type { SwitchReport } from '#switch';
import { formatDuration, formatWideTable } from './screen.ts';

/**
 * The report is the status file of the L7 switch (HAProxy). Its process writes one every 10 seconds, and it is stale
 * after this time.
 */
const staleAfterMs = 35_000;

/** Whether the L7 switch is running, serves all routes and has a fresh report. */
export function isSwitchHealthy(report: SwitchReport, isRunning: boolean, nowMs: number): boolean {
  return isRunning && report.isServing && Math.abs(nowMs - Date.parse(report.updatedAt)) <= staleAfterMs;
}

/** @param isRunning whether the process that wrote the report is running */
export function formatSwitchStatus(report: SwitchReport, isRunning: boolean, nowMs: number): string {
  const { pid, updatedAt, isServing, changes, oldWorkers, problems } = report;
  const sinceMs = nowMs - Date.parse(updatedAt);
  const processState = !isRunning
    ? `NOT RUNNING, this is its last status${isServing ? '; HAProxy keeps serving the last routes' : ''}`
    : Math.abs(sinceMs) > staleAfterMs
      ? `SILENT for ${formatDuration(Math.abs(sinceMs))}, so this status may be wrong`
      : `running (pid ${pid})`;
  const head = [
    `Switch, ${processState}, updated ${formatDuration(sinceMs)} ago`,
    // An old worker is a process of HAProxy from before a reload, which finishes its connections. A live change needs
    // no reload.
    `HAProxy: ${isServing ? 'serves' : 'DOES NOT SERVE ALL ROUTES'}, ${formatCount(oldWorkers, 'old worker')}`,
    `Since the start: ${changes.Live} live changes, ${formatCount(changes.Reload, 'reload')}`,
  ].join('\n');
  const sections = [
    head,
    formatListeners(report),
    formatBackends(report),
    formatWeights(report),
    formatCertificates(report, nowMs),
    problems.length === 0 ? '' : `Problems:\n${problems.map((text) => `  ${text}`).join('\n')}`,
  ];
  return `${sections.filter((section) => section !== '').join('\n\n')}\n`;
}

function formatListeners({ listeners }: SwitchReport): string {
  if (listeners.length === 0) return 'No listeners.';
  return formatWideTable(
    ['LISTENER', 'ADDRESSES', 'CONNECTIONS', 'REFUSED', 'ANSWERS', '4XX', '5XX'],
    listeners.map(({ name, binds, openConnections, refusedConnections, answers: responses }) => [
      name,
      binds.join(','),
      String(openConnections),
      String(refusedConnections),
      String(sum(responses)),
      String(responses['4xx']),
      String(responses['5xx']),
    ]),
  );
}

function formatBackends({ backends }: SwitchReport): string {
  if (backends.length === 0) return '';
  return formatWideTable(
    ['BACKEND', 'REAL SERVERS', 'OPEN REQUESTS', 'ANSWERS', '5XX', 'ERRORS', 'RESPONSE'],
    backends.map(({ name, realServers, openRequests, answers: responses, errors, responseMs }) => [
      name,
      realServers === 0 && /^(Service|RealServer) /.test(name) ? 'NONE' : String(realServers),
      String(openRequests),
      String(sum(responses)),
      String(responses['5xx']),
      String(errors),
      responseMs === undefined ? '-' : `${Math.round(responseMs)} ms`,
    ]),
  );
}

/** Formats the shares of servers, for backends in which they differ. */
function formatWeights({ backends }: SwitchReport): string {
  const rows = backends.flatMap(({ name, weights = {} }) => {
    const totalWeight = Object.values(weights).reduce((total, weight) => total + weight, 0);
    return Object.entries(weights).map(([server, weight]) => [
      server,
      name,
      weight === 0 ? 'terminating, keeps its sessions' : `${Math.round((100 * weight) / totalWeight)} %`,
    ]);
  });
  return rows.length === 0 ? '' : formatWideTable(['REAL SERVER', 'BACKEND', 'SHARE'], rows);
}

function formatCertificates({ certificates }: SwitchReport, nowMs: number): string {
  if (certificates.length === 0) return '';
  return formatWideTable(
    ['CERTIFICATE', 'EXPIRES IN'],
    certificates.map(({ secret, expiresAt }) => {
      const leftMs = Date.parse(expiresAt) - nowMs;
      return [secret, leftMs > 0 ? formatDuration(leftMs) : 'EXPIRED'];
    }),
  );
}

function sum(counts: Readonly<Record<string, number>>): number {
  return Object.values(counts).reduce((total, count) => total + count, 0);
}

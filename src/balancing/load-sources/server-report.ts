import { isRecord } from '#base';

/** A real server's own load report. Values are fractions of its capacity, where 1 is full. */
export interface ServerReport {
  readonly utilisation?: number;
  readonly memory?: number;
  /** The fraction of its requests that fail. */
  readonly failing?: number;
}

/**
 * Parses a load report in the JSON form of ORCA (xds.data.orca.v3.OrcaLoadReport), with field names in either spelling
 * of Protobuf's JSON. `application_utilization` is the application's own measure and takes precedence over
 * `cpu_utilization`, as in gRPC (A58).
 *
 * @returns the report, or an error text that follows the server's name, such as `sent a report that is not JSON`
 */
export function parseOrca(text: string): ServerReport | string {
  let report: unknown;
  try {
    report = JSON.parse(text);
  } catch {
    return 'sent a report that is not JSON';
  }
  if (!isRecord(report)) return 'sent a report that is not a mapping';
  const number = (snake: string, camel: string): number | undefined => {
    const value = report[snake] ?? report[camel];
    return typeof value === 'number' ? value : undefined;
  };
  const application = number('application_utilization', 'applicationUtilization');
  const cpu = number('cpu_utilization', 'cpuUtilization');
  const memory = number('mem_utilization', 'memUtilization');
  // Protobuf omits fields that are 0, so an idle server may send nothing, or only its memory.
  const isIdle = Object.keys(report).every((name) => /^mem_?utilization$/i.test(name));
  const utilisation =
    application !== undefined && application > 0
      ? application
      : (cpu ?? application ?? (isIdle ? 0 : undefined));
  if (utilisation === undefined) return 'sent a report without application_utilization and cpu_utilization';
  const failing = errorFraction(number('eps', 'eps'), number('rps_fractional', 'rpsFractional'));
  return {
    utilisation,
    ...(memory === undefined ? {} : { memory }),
    ...(failing === undefined ? {} : { failing }),
  };
}

/** The error rate as a fraction of the request rate. */
function errorFraction(errors: number | undefined, requests: number | undefined): number | undefined {
  if (errors === undefined || requests === undefined || !(errors > 0) || !(requests > 0)) return undefined;
  return Math.min(1, errors / requests);
}

/**
 * Parses the line of an HAProxy agent (agent-check in its configuration manual). A word such as `75%` says how much of
 * its configured weight the server wants. Most agents send their idle CPU there, so `75%` is read as a utilisation of
 * 0.25. Words about the state of the server are ignored, because health checks decide that.
 *
 * @returns the report, or an error text that follows the server's name
 */
export function parseAgentCheck(text: string): ServerReport | string {
  const [line = ''] = text.split(/[\r\n]/, 1);
  const percent = line
    .split(/[\s,]+/)
    .map((word) => /^(\d{1,3}(?:\.\d+)?)%$/.exec(word)?.[1])
    .find((digits) => digits !== undefined);
  if (percent === undefined) return 'sent a line without a percentage';
  return { utilisation: Math.max(0, 1 - Number(percent) / 100) };
}

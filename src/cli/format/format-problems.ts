import { formatOmitted, CappedProblemList, type SeverityCounts, type Severity } from '#manifests';

/**
 * Returns a line for each of the first problems of each file, and one that counts the rest. A problem with
 * `isAlwaysListed` is exempt from that limit.
 * @param omitted how many problems of each severity the caller has already left out
 */
export function formatProblems(
  problems: readonly {
    readonly where: string;
    readonly severity: Severity;
    readonly message: string;
    readonly isAlwaysListed?: boolean;
  }[],
  label: (severity: Severity) => string = () => '',
  omitted: Partial<SeverityCounts> = {},
): string {
  const lines = new CappedProblemList<string>();
  lines.addOmitted(omitted);
  for (const { where, severity, message, isAlwaysListed = false } of problems) {
    const line = `${where}: ${label(severity)}${message}`;
    if (isAlwaysListed) lines.listed.push(line);
    else lines.add(severity, where.replace(/:\d+:\d+$/, ''), () => line);
  }
  return [...lines.listed, ...formatOmitted(lines.omitted)].map((line) => `${line}\n`).join('');
}

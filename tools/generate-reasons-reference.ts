import { failureReasons, voidReasons } from '#health/pure';
import { weightReasons } from '#weight';

/** docs/reference/reasons.md: the reasons of probes and weights, in the words that the program prints. */
export function renderReasonsReference(): string {
  return `<!-- Generated from src/balancing/health and src/balancing/weight by "npm run generate". Do not edit. -->

# Reasons of probes and weights

The reasons of conditions are in [troubleshooting](../guides/troubleshooting.md).

## Failed probes

A failed [health check](../guides/health-checks.md) reports one of these in \`status.failing\` of the Director,
in \`lvs-operator status\`
and in metrics. It never reports a part of the response.

${renderTable(failureReasons)}

## Void probes

A void probe counts neither as a failure nor as a success.

${renderTable(voidReasons)}

## Weights

The status of a RealServer and \`lvs-operator weights explain\` give one of these for the
[weight](../guides/weights.md) of each
endpoint.

${renderTable(weightReasons)}
`;
}

function renderTable(reasons: Readonly<Record<string, string>>): string {
  const rows = Object.entries(reasons).map(([reason, meaning]) => `| \`${reason}\` | ${meaning} |`);
  return ['| Reason | Meaning |', '| --- | --- |', ...rows].join('\n');
}

import { applyGraceMs, stallTimeouts } from '#api';
import { reasonTable, harmlessReasons, type HarmlessReasonLimit } from '#base';
import { failureReasons, voidReasons } from '#health/pure';
import { weightReasons } from '#weight';

/** docs/reference/reasons.md, from the tables that the program reads. */
export function renderReasonsReference(): string {
  return `<!-- Generated from src/lib/base/reasons and src/balancing by "npm run generate". Do not edit. -->

# Reasons

Search this page for the reason that \`kubectl describe\` or \`lvs-operator status\` prints.

- An **error** keeps the object that has it, or a part of that, from being served. If other ports, servers or directors
  still serve, the VirtualService stays [ready](concepts.md#what-ready-means), and \`status\` may print a warning.
- A **warning** is a partial fault. A VirtualService that is ready despite an error or warning is \`Degraded\`.
- **Advice** is about a setting that may not do what you meant. It does not change \`Ready\`.

The condition is the usual place of the reason. A VirtualService repeats the problems of its RealServers and backup
directors in its condition \`Warnings\`. Reasons without a condition appear only in events and in the output of commands.

${Object.entries(reasonTable).map(renderSection).join('\n\n')}

## How long a wait may last

These states need no repair at first:

| Reason | How it ends |
| --- | --- |
${Object.entries(harmlessReasons).flatMap(renderDuration).join('\n')}

An object that is not ready is \`Reconciling\`, and tools such as Helm and Flux wait for it. They fail once it is
\`Stalled\`, which happens at once if only an edit can help, and otherwise after this time:

| Reason | Seconds |
| --- | --- |
${[...Map.groupBy(stallTimeouts, ([ms]) => ms)].map(([ms, rows]) => `| \`${rows.flatMap(([, names]) => names).join('`, `')}\` | ${ms / 1000} |`).join('\n')}
| any other | ${applyGraceMs / 1000} |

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

function renderDuration([reason, duration]: [string, HarmlessReasonLimit]): readonly string[] {
  if (duration === 'Settled') return [];
  const row = (text: string): readonly string[] => [`| \`${reason}\` | ${text} |`];
  if ('beside' in duration) return row(`It appears only beside a fault such as \`${duration.beside}\`.`);
  if ('endsWith' in duration) return row(`It ends with ${duration.endsWith}.`);
  return row(`It becomes \`${duration.becomes}\` after ${duration.seconds} seconds.`);
}

function renderTable(reasons: Readonly<Record<string, string>>): string {
  const rows = Object.entries(reasons).map(([reason, meaning]) => `| \`${reason}\` | ${meaning} |`);
  return ['| Reason | Meaning |', '| --- | --- |', ...rows].join('\n');
}

function renderSection([title, groups]: [string, (typeof reasonTable)[keyof typeof reasonTable]]): string {
  const lines = groups.flatMap((group) =>
    group.rows.map(([names, meaning, remedy = 'Follow the message.']) => {
      const reasons = names.map((name) => `\`${name}\``).join(', ');
      const condition = 'condition' in group ? `\`${group.condition}\`` : '';
      return `| ${reasons} | ${group.severity} | ${condition} | ${meaning} | ${remedy} |`;
    }),
  );
  const head = ['| Reason | Severity | Condition | Meaning | Remedy |', '| --- | --- | --- | --- | --- |'];
  return [`## ${title}`, '', ...head, ...lines].join('\n');
}

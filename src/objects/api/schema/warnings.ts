/** The condition Warnings lists the problems of an object that no other condition carries, one on each line. */
import { interleaveByKey, type Problem, type Reason } from '#base';
import type { Condition } from './conditions.ts';

export const warningsMeaning =
  'there are problems that no other condition names. The message has a line for each, which begins with its reason. ' +
  'Present only while true';

const mostLines = 20;
const longestLine = 1200;

interface WarningsCondition extends Problem {
  readonly type: 'Warnings';
  readonly status: 'True';
}

/** Returns no condition if there is no problem. If there are too many, each reason gets a line before one repeats. */
export function warningsCondition(problems: readonly Problem[]): readonly WarningsCondition[] {
  const [first] = problems;
  if (first === undefined) return [];
  const all = interleaveByKey(problems, ({ reason }) => reason).map(({ reason, message }) =>
    `${reason}: ${message.replaceAll(/\s+/g, ' ')}`.slice(0, longestLine),
  );
  const lines = [...new Set(all)];
  const more = lines.length > mostLines ? ['More problems are left out.'] : [];
  const message = [...lines.slice(0, mostLines), ...more].join('\n');
  return [{ type: 'Warnings', status: 'True', reason: first.reason, message }];
}

export function readWarnings(conditions: readonly Condition[]): readonly Problem[] {
  const found = conditions.find(({ type, status }) => type === 'Warnings' && status === 'True');
  return [...(found?.message.matchAll(/^(\w+): (.*)$/gm) ?? [])].map(([, reason, message = '']) => ({
    reason: reason as Reason,
    message,
  }));
}

/** Whether the failures of servers or clients that other conditions report leave a port that works. */
export function hasWorkingPort(conditions: readonly Condition[]): boolean {
  return readWarnings(conditions).some(({ reason }) => reason === 'PortDown');
}

/** Whether a warning of a VirtualService repeats a problem of one of its RealServers. */
export function isOfRealServer({ message }: Problem): boolean {
  return /^RealServer \S+: /.test(message);
}

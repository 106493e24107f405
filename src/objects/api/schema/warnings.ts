/** The condition Warnings lists the problems of an object that no other condition carries, one on each line. */
import { interleaveByKey, type Problem, type Reason } from '#base';
import type { Condition } from './conditions.ts';

export const warningsDescription =
  'there are problems that no other condition names. The message has a line for each, which begins with its reason. ' +
  'Present only while true';

const maxLines = 20;
const maxLineLength = 1200;

interface WarningsCondition extends Problem {
  readonly type: 'Warnings';
  readonly status: 'True';
}

/**
 * Returns the condition Warnings, or no condition if there is no problem. The number of lines is limited, so every
 * reason gets one line before any gets a second.
 */
export function warningsCondition(problems: readonly Problem[]): readonly WarningsCondition[] {
  const [first] = problems;
  if (first === undefined) return [];
  const allLines = interleaveByKey(problems, ({ reason }) => reason).map(({ reason, message }) =>
    `${reason}: ${message.replaceAll(/\s+/g, ' ')}`.slice(0, maxLineLength),
  );
  const lines = [...new Set(allLines)];
  const more = lines.length > maxLines ? ['More problems are left out.'] : [];
  const message = [...lines.slice(0, maxLines), ...more].join('\n');
  return [{ type: 'Warnings', status: 'True', reason: first.reason, message }];
}

/** Parses the lines of the condition Warnings back into problems. */
export function readWarnings(conditions: readonly Condition[]): readonly Problem[] {
  const found = conditions.find(({ type, status }) => type === 'Warnings' && status === 'True');
  return [...(found?.message.matchAll(/^(\w+): (.*)$/gm) ?? [])].map(([, reason, message = '']) => ({
    reason: reason as Reason,
    message,
  }));
}

/**
 * Whether a VirtualService with failures still serves at least one port. The warning `PortDown` says that only some of
 * its ports are down.
 */
export function hasWorkingPort(conditions: readonly Condition[]): boolean {
  return readWarnings(conditions).some(({ reason }) => reason === 'PortDown');
}

/** Whether a warning of a VirtualService repeats a problem of one of its RealServers. */
export function isRealServerWarning({ message }: Problem): boolean {
  return /^RealServer \S+: /.test(message);
}

/** The conditions, directors and events of a service often have the same message, which its screen shows once. */
import type { ProblemView } from '../view.ts';

/** Returns the part of a message that the screen has not shown yet, which may be empty. */
export type MessageFilter = (message: string) => string;

/** @param problems those at the top of the screen, whose messages and remedies count as shown */
export function createMessageFilter(problems: readonly ProblemView[]): MessageFilter {
  const shown = problems.flatMap(({ message, remedy }) => (remedy ? [message, `Fix: ${remedy}`] : message));
  return (message) => {
    const rest = shown.reduce((text, earlier) => text.replace(earlier, ''), message).trim();
    if (shown.some((earlier) => earlier.includes(rest))) return '';
    if (rest !== '') shown.push(rest);
    return rest;
  };
}

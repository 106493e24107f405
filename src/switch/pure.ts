/**
 * switch, without its shell: from objects to the configuration of HAProxy. `validate` needs no more.
 */
export { computeSwitchGoal } from './goal/switch-goal.ts';
export type { SwitchGoal, SwitchGoalInput } from './goal/switch-goal.ts';
export { formatConfiguration } from './configuration/configuration.ts';
export type { ProcessSettings } from './configuration/listener.ts';

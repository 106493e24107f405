import type * as z from 'zod';
import { duplicateViolations } from '../schema/duplicates.ts';
import { choice, fields, flag, integer, ipAddress, label, list, text } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import type { ObjectRule, FieldError } from '../schema/problem.ts';

export const maxScripts = 4096;
const scriptName = () => label('the name of a script');

const account = (accountKind: string) => text(`the name or ID of a ${accountKind}`, /^\w[-\w.]*\$?$/, 32);

const vrrpEvents = ['Master', 'Backup', 'Fault', 'Stop'] as const;
const serverEvents = ['ServerUp', 'ServerDown'] as const;
const hookEvents = [...vrrpEvents, ...serverEvents, 'QuorumUp', 'QuorumDown'] as const;

const scriptSchema = fields({
  name: scriptName().describe('Name by which health checks, hooks and trackedScripts refer to the script.'),
  command: list(text('an argument without a NUL character', /^[^\0]*$/, 4096), 1, 256).describe(
    'The program and its arguments. No shell reads them. The program is an absolute path, or a name in the ' +
      'standard PATH. In arguments, $(LVS_RIP) and the other variables of the run are replaced by their values.',
  ),
  user: account('user').default('nobody').describe('User that runs the program.'),
  group: account('group').optional().describe('Its only group. Default: the primary group of the user.'),
});

const hookSchema = fields({
  script: scriptName().describe('Name of the script to run.'),
  events: list(choice(hookEvents), 1, hookEvents.length).describe(
    'Master, Backup and Fault are VRRP states, and Stop is an exit of the director without a restart. The others ' +
      'are changes of a real server or of the quorum of a virtual service.',
  ),
  vip: ipAddress()
    .optional()
    .describe('Only for the VRRP instance or the virtual services with this address.'),
  port: integer(1, 65535).optional().describe('Only for virtual services on this port.'),
  protocol: choice(['TCP', 'UDP', 'SCTP']).optional().describe('Only for virtual services of this protocol.'),
  rip: ipAddress().optional().describe('Only for real servers with this address.'),
  ripPort: integer(1, 65535).optional().describe('Only for real servers on this port.'),
  timeoutSeconds: integer(1, 3600).default(60).describe('Time after which the script is killed.'),
});

const trackedScriptSchema = fields({
  script: scriptName().describe('Name of the script to run. It passes with exit status 0.'),
  vip: ipAddress().optional().describe('Only the VRRP instance with this address is affected. Default: all.'),
  weight: integer(-253, 253)
    .optional()
    .describe(
      'As in keepalived: a negative weight is added to failover.priority while the script fails, and a positive one ' +
        'while it passes. With 0, a failure takes the director out of the election, even if no other is left. ' +
        'Default: any director where the script passes is preferred.',
    ),
  reverse: flag().default(false).describe('Inverts the result of the script.'),
  initiallyFailed: flag()
    .optional()
    .describe(
      'The script starts as failed, and needs successThreshold successes. Default: its first result decides.',
    ),
  intervalSeconds: integer(1, 3600).default(1).describe('Interval between runs. Runs never overlap.'),
  timeoutSeconds: integer(1, 3600)
    .default(5)
    .describe('Time after which the script is killed, and has failed.'),
  successThreshold: integer(1, 100).default(1).describe('Consecutive successes after which it passes again.'),
  failureThreshold: integer(1, 100).default(1).describe('Consecutive failures after which it has failed.'),
});

/** The fields of a DirectorConfiguration that run programs. */
export const scriptFields = {
  scripts: list(scriptSchema, 0, maxScripts)
    .optional()
    .describe(
      'The only programs that this director runs for its user. A program that others can write is refused. A ' +
        'director in a cluster does not start with any.',
    ),
  hooks: list(hookSchema, 0, maxScripts).optional().describe('Scripts to run on transitions.'),
  trackedScripts: list(trackedScriptSchema, 0, 32)
    .optional()
    .describe('Scripts that run regularly, and lower the VRRP priority of this director while they fail.'),
} as const;

export type ScriptSpec = Immutable<z.output<typeof scriptSchema>>;
export type HookSpec = Immutable<z.output<typeof hookSchema>>;
export type HookEvent = (typeof hookEvents)[number];
export type TrackedScriptSpec = Immutable<z.output<typeof trackedScriptSchema>>;

interface ScriptSettings {
  readonly scripts?: readonly ScriptSpec[] | undefined;
  readonly hooks?: readonly HookSpec[] | undefined;
  readonly trackedScripts?: readonly TrackedScriptSpec[] | undefined;
  readonly failover?: { readonly priority?: number | undefined } | undefined;
}

const isAmong = (events: readonly string[]) => (event: HookEvent) => events.includes(event);
const needsFailoverMessage = 'needs failover, which is not configured';

/** Validation rules for the script fields that their schemas cannot express. */
export const scriptRules: readonly ObjectRule<ScriptSettings>[] = [
  {
    name: 'ScriptInvalid',
    guarantee: 'Scripts have unique names, and programs are absolute paths or plain names.',
    violations: ({ scripts = [] }) => [
      ...duplicateViolations(scripts, ({ name }) => name, ['scripts'], 'name'),
      ...scripts.flatMap(({ command: [program = ''] }, index) =>
        /^(?:\/.+|[^/\s]+)$/s.test(program)
          ? []
          : {
              path: ['scripts', index, 'command', 0],
              message: 'must be an absolute path or the name of a program; give each argument its own item',
            },
      ),
    ],
  },
  {
    name: 'ScriptUnknown',
    guarantee: 'Hooks and tracked scripts name a declared script.',
    violations: (settings) => {
      const names = new Set(settings.scripts?.map(({ name }) => name));
      return (['hooks', 'trackedScripts'] as const).flatMap((field) =>
        (settings[field] ?? []).flatMap(({ script }, index) =>
          names.has(script)
            ? []
            : { path: [field, index, 'script'], message: `is ${script}, which scripts lacks` },
        ),
      );
    },
  },
  {
    name: 'ScriptWithoutEffect',
    guarantee:
      'VRRP hooks and tracked scripts need failover, and the filters of a hook apply to all its events.',
    violations: ({ hooks = [], trackedScripts = [], failover }) => [
      ...(failover === undefined && trackedScripts.length > 0
        ? [{ path: ['trackedScripts'], message: needsFailoverMessage }]
        : []),
      ...trackedScripts.flatMap(({ weight = 0 }, index) =>
        weight === 0 || failover === undefined || failover.priority !== undefined
          ? []
          : {
              path: ['trackedScripts', index, 'weight'],
              message: 'needs failover.priority, to which it is added',
            },
      ),
      ...hooks.flatMap((hook, index) => hookViolations(hook, index, failover !== undefined)),
    ],
  },
];

function hookViolations(hook: HookSpec, index: number, hasFailover: boolean): readonly FieldError[] {
  const vrrpEvent = hook.events.find(isAmong(vrrpEvents));
  const eventWithoutServer = hook.events.find((event) => !isAmong(serverEvents)(event));
  // A filter needs a value to compare with: VRRP events have no port or protocol, and only server events have a real
  // server.
  const unsupportedEventByFilter = {
    port: vrrpEvent,
    protocol: vrrpEvent,
    rip: eventWithoutServer,
    ripPort: eventWithoutServer,
  };
  const filterViolations = Object.entries(unsupportedEventByFilter).flatMap(([field, event]) =>
    event === undefined || Reflect.get(hook, field) === undefined
      ? []
      : {
          path: ['hooks', index, field],
          message: `does not apply to ${event}; give that event its own hook`,
        },
  );
  if (vrrpEvent === undefined || hasFailover) return filterViolations;
  return [
    { path: ['hooks', index, 'events'], message: `has ${vrrpEvent}, and ${needsFailoverMessage}` },
    ...filterViolations,
  ];
}

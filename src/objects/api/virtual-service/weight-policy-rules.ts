import { controlPorts, neverServedPorts } from '../schema/control-ports.ts';
import type { ResourceRule, FieldError } from '../schema/problem.ts';
import type { VirtualServiceSpec } from './virtual-service.ts';
import { listSchedulersWithout, loadObstacles, rejectDynamicWeights } from './schedulers.ts';

const at = ['spec', 'weightPolicy'];
const adaptive = ['CapacityEstimate', 'InFlight'];
const measured = ['CapacityEstimate', 'LVSDynamicFeedback'];

/** The fields that apply only to some policy types, each with those types. */
const bound = [
  ['base', adaptive],
  ['minPercent', adaptive],
  ['maxPercent', adaptive],
  ['container', ['CPULimit', ...adaptive, 'LVSDynamicFeedback']],
  ['metrics', measured],
  ['dynamicFeedback', ['LVSDynamicFeedback']],
] as const;

const metricsAt = [...at, 'metrics'];
const sources = [
  ['prometheus', 'Prometheus', 'the PromQL query'],
  ['endpoint', 'Endpoint', 'the port where real servers report'],
] as const;

/** The defaults of the dynamic feedback formula. */
const defaultFloor = 1;
const defaultScale = 10;

const portIsControl = 'belongs to the control plane; choose the port on which real servers report their load';
const pathNeedsOrca = 'applies to protocol ORCA only: an agent check has no path';
const floorAboveScale = 'is above spec.weightPolicy.dynamicFeedback.scale; it must be lower or equal';

/** Validation rules that the weightPolicy schema cannot express. */
export const weightPolicyRules: readonly ResourceRule<VirtualServiceSpec>[] = [
  {
    name: 'SchedulerIgnoresWeights',
    promise: 'A weightPolicy.type other than Static requires a scheduler that treats weights as shares.',
    violations: ({ scheduler, weightPolicy }) => {
      if (weightPolicy === undefined || weightPolicy.type === 'Static') return [];
      const obstacle = rejectDynamicWeights(scheduler);
      if (obstacle === undefined) return [];
      return [{ path: [...at, 'type'], message: `cannot be ${weightPolicy.type}: ${obstacle}` }];
    },
    cel: [
      {
        at: ['spec'],
        rule:
          "!has(self.weightPolicy) || self.weightPolicy.type == 'Static' || " +
          `!(self.scheduler in [${Object.keys(loadObstacles).map(quote).join(', ')}])`,
        message: `needs one of the schedulers ${listSchedulersWithout(loadObstacles)}`,
        messageExpression: `'cannot be %s: %s %s; use wlc'.format([self.weightPolicy.type, self.scheduler, {${Object.entries(
          loadObstacles,
        )
          .map(([scheduler, why]) => `${quote(scheduler)}: ${quote(why)}`)
          .join(', ')}}[self.scheduler]])`,
        fieldPath: '.weightPolicy.type',
        reason: 'FieldValueForbidden',
      },
    ],
  },
  {
    name: 'WeightPolicyMismatch',
    promise: 'Each field of weightPolicy is valid only with the types that use it.',
    violations: ({ weightPolicy }) =>
      weightPolicy === undefined
        ? []
        : bound.flatMap(([field, types]): FieldError[] =>
            weightPolicy[field] === undefined || (types as readonly string[]).includes(weightPolicy.type)
              ? []
              : [
                  {
                    path: [...at, field],
                    message: `applies to type ${types.join(' and ')} only, and the type is ${weightPolicy.type}`,
                  },
                ],
          ),
    cel: bound.map(([field, types]) => ({
      at,
      rule: `!has(self.${field}) || self.type in [${types.map(quote).join(', ')}]`,
      message: `applies to type ${types.join(' and ')} only`,
      messageExpression: `'applies to type ${types.join(' and ')} only, and the type is %s'.format([self.type])`,
      fieldPath: `.${field}`,
      reason: 'FieldValueForbidden' as const,
    })),
  },
  {
    name: 'WeightMetricsMismatch',
    promise:
      'Only the field of the selected metrics source is set. path requires protocol ORCA, and the port is not a ' +
      'control plane port.',
    violations: ({ weightPolicy }) => {
      const { metrics } = weightPolicy ?? {};
      if (metrics === undefined) return [];
      const violations = sources.flatMap(([field, source, what]): FieldError[] => {
        const isThere = metrics[field] !== undefined;
        if (isThere === (metrics.source === source)) return [];
        const message = isThere
          ? `applies to source ${source} only, and the source is ${metrics.source}`
          : `is required with source ${source}: ${what}`;
        return [{ path: [...metricsAt, field], message }];
      });
      if (metrics.endpoint?.protocol === 'AgentCheck' && metrics.endpoint.path !== undefined)
        violations.push({ path: [...metricsAt, 'endpoint', 'path'], message: pathNeedsOrca });
      if (metrics.endpoint !== undefined && controlPorts.includes(metrics.endpoint.port))
        violations.push({
          path: [...metricsAt, 'endpoint', 'port'],
          message: portIsControl,
          sparesStored: !neverServedPorts.includes(metrics.endpoint.port),
        });
      return violations;
    },
    cel: [
      ...sources.flatMap(([field, source, what]) => [
        {
          at: metricsAt,
          rule: `!has(self.${field}) || self.source == ${quote(source)}`,
          message: `applies to source ${source} only`,
          messageExpression: `'applies to source ${source} only, and the source is %s'.format([self.source])`,
          fieldPath: `.${field}`,
          reason: 'FieldValueForbidden' as const,
        },
        {
          at: metricsAt,
          rule: `has(self.${field}) || self.source != ${quote(source)}`,
          message: `is required with source ${source}: ${what}`,
          fieldPath: `.${field}`,
          reason: 'FieldValueRequired' as const,
        },
      ]),
      {
        at: [...metricsAt, 'endpoint'],
        rule: "!has(self.path) || self.protocol == 'ORCA'",
        message: pathNeedsOrca,
        fieldPath: '.path',
        reason: 'FieldValueForbidden',
      },
      {
        at: [...metricsAt, 'endpoint'],
        rule: `!(self.port in [${controlPorts.join(', ')}])`,
        message: portIsControl,
        fieldPath: '.port',
        reason: 'FieldValueForbidden',
      },
    ],
  },
  {
    name: 'WeightLimitsCrossed',
    promise: 'dynamicFeedback.floor is at most dynamicFeedback.scale.',
    violations: ({ weightPolicy }) => {
      const { floor = defaultFloor, scale = defaultScale } = weightPolicy?.dynamicFeedback ?? {};
      return floor > scale ? [{ path: [...at, 'dynamicFeedback', 'floor'], message: floorAboveScale }] : [];
    },
    cel: [
      {
        at: [...at, 'dynamicFeedback'],
        rule: `!has(self.floor) || self.floor <= (has(self.scale) ? self.scale : ${defaultScale}.0)`,
        message: floorAboveScale,
        fieldPath: '.floor',
      },
    ],
  },
];

function quote(text: string): string {
  return `'${text}'`;
}

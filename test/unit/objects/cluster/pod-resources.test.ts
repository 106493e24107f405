import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { findApplicationContainer, podParser } from '#cluster';

const limited = (cpu: string) => ({ resources: { limits: { cpu } } });
const listening = (containerPort: number) => ({ ports: [{ containerPort }] });
const app = { name: 'app', ...limited('500m') };
const proxy = { name: 'proxy', ...limited('2') };
const native = { ...proxy, restartPolicy: 'Always' };

interface Scenario {
  readonly spec: object;
  readonly status?: object;
  readonly defaultContainer?: string;
  /** `weightPolicy.container` */
  readonly named?: string;
  readonly expected: readonly [container: string, cpuLimit: number | undefined];
}

/** The service has the target ports 8080 and 9100. */
const scenarios: Readonly<Record<string, Scenario>> = {
  'the only container, whatever the policy names': {
    spec: { containers: [app] },
    named: 'web',
    expected: ['app', 0.5],
  },
  'the first container': { spec: { containers: [app, proxy] }, expected: ['app', 0.5] },
  'the application beside a sidecar without resources': {
    spec: { containers: [app, { name: 'log' }] },
    expected: ['app', 0.5],
  },
  'no limit if only the sidecar has one': {
    spec: { containers: [{ name: 'app' }, proxy] },
    expected: ['app', undefined],
  },
  'the container with the target port': {
    spec: {
      containers: [
        { ...proxy, ...listening(4143) },
        { ...app, ...listening(8080) },
      ],
    },
    expected: ['app', 0.5],
  },
  'the default container of kubectl': {
    spec: { containers: [proxy, app] },
    defaultContainer: 'app',
    expected: ['app', 0.5],
  },
  'the default container if both have a target port': {
    spec: {
      containers: [
        { ...proxy, ...listening(9100) },
        { ...app, ...listening(8080) },
      ],
    },
    defaultContainer: 'app',
    expected: ['app', 0.5],
  },
  'the named container behind a proxy': {
    spec: { containers: [{ ...proxy, ...listening(8080) }, app] },
    named: 'app',
    expected: ['app', 0.5],
  },
  'the usual container if the named one is missing': {
    spec: { containers: [app, proxy] },
    named: 'ap',
    expected: ['app', 0.5],
  },
  'no native sidecar, even with the target port': {
    spec: { containers: [app], initContainers: [{ ...native, ...listening(8080) }] },
    expected: ['app', 0.5],
  },
  'a native sidecar that is named': {
    spec: { containers: [app], initContainers: [native] },
    named: 'proxy',
    expected: ['proxy', 2],
  },
  'no init container': { spec: { containers: [app], initContainers: [proxy] }, expected: ['app', 0.5] },
  'the limit of the pod for a container without one': {
    spec: { containers: [{ name: 'app' }], ...limited('3') },
    expected: ['app', 3],
  },
  'the limit of the container within that of the pod': {
    spec: { containers: [app, proxy], ...limited('3') },
    expected: ['app', 0.5],
  },
  'the old limit while a resize is pending': {
    spec: { containers: [{ name: 'app', ...limited('8') }] },
    status: { containerStatuses: [app] },
    expected: ['app', 0.5],
  },
  'the old limit of a native sidecar': {
    spec: { containers: [app], initContainers: [native] },
    status: { initContainerStatuses: [{ name: 'proxy', ...limited('1') }] },
    named: 'proxy',
    expected: ['proxy', 1],
  },
  'the old limit of the pod': {
    spec: { containers: [{ name: 'app' }], ...limited('8') },
    status: limited('1'),
    expected: ['app', 1],
  },
  'the spec if the kubelet reports no resources': {
    spec: { containers: [app] },
    status: { containerStatuses: [{ name: 'app', ready: true }] },
    expected: ['app', 0.5],
  },
};

describe('the resources that count for a pod', () => {
  const parse = podParser();
  for (const [name, { spec, status, defaultContainer, named, expected }] of Object.entries(scenarios)) {
    it(`are ${name}`, () => {
      const annotations = { 'kubectl.kubernetes.io/default-container': defaultContainer };
      const { resources } = parse({ metadata: { name: 'a', annotations }, spec, status });
      const { container, cpuLimit } = findApplicationContainer(resources, named, [8080, 9100]);
      assert.deepEqual([container, cpuLimit], expected);
    });
  }
});

/** Each step returns what it has seen, and builds on the objects of those before it. */
import assert from 'node:assert/strict';
import type { Traffic } from '../real-cluster/traffic.ts';
import { listDistinct, sample } from './client.ts';
import {
  describeDeployment,
  describePlace,
  describePolicy,
  describeQuickStart,
  describeService,
  secondPort,
} from './objects.ts';
import { NotRun, type Step } from './report.ts';
import type { Trial } from './trial.ts';

export const steps: readonly Step<Trial>[] = [
  { name: 'quick start', run: serveQuickStart, isNeeded: true },
  { name: 'pods on and off the master', run: serveBothPlaces, isNeeded: true },
  { name: 'failed check', run: failCheck },
  { name: 'weights from metrics', run: followMetrics },
  { name: 'Local Service', run: serveLocalService },
  { name: 'rollout', run: rollOut },
  { name: 'NetworkPolicy', run: applyPolicy },
  { name: 'planned move', run: movePlanned },
];

/** Kubernetes does not tell whether a policy is enforced. */
const enforcementSeconds = 20;

async function serveQuickStart(trial: Trial): Promise<string> {
  await trial.kubectl.create(...describeQuickStart(trial.name, trial.options));
  const vip = await trial.untilReady(`lvsvs/${trial.name}`);
  await trial.untilPodsRespond(vip);
  trial.vips.push(vip);
  return `${vip} responds.`;
}

async function serveBothPlaces(trial: Trial): Promise<string> {
  const { name, options, kubectl } = trial;
  const master = (await trial.findMaster()).name;
  const isAlone = (await kubectl.get('nodes')).items.every(
    ({ metadata, spec }) => metadata.name === master || spec.unschedulable,
  );
  const [first] = await trial.listPods();
  await kubectl.create(
    describeDeployment(name, options, 'second', describePlace(master, isAlone || first.node !== master)),
    describeService(name, options, 'Cluster'),
  );
  await kubectl.run(['rollout', 'status', `deployment/${name}-second`]);
  trial.vips.push(await trial.untilReady(`service/${name}-cluster`));
  const responses = (await Promise.all(trial.vips.map((vip) => trial.untilPodsRespond(vip)))).flat();
  if (isAlone) throw new NotRun('No other node takes pods. Those on the master respond.');
  return `Both respond, also behind a Service. They see ${listDistinct(responses, 'source')}.`;
}

async function failCheck(trial: Trial): Promise<string> {
  const [{ name: sick }] = await trial.listPods();
  const [checked, unchecked] = trial.vips;
  const flows = await trial.startTraffic({}, [checked]);
  await trial.shell(sick, 'touch /tmp/sick');
  try {
    await trial.until('the RealServer names the sick pod', async () => {
      const { status } = await trial.kubectl.get(`lvsrs/${trial.name}`);
      return status.counts.failing === 1;
    });
    await trial.untilPodsRespond(checked, { except: sick });
    // The control: the pod is still ready, so a Service without the check keeps it.
    await trial.untilPodsRespond(unchecked);
  } finally {
    await trial.shell(sick, 'rm /tmp/sick');
  }
  await trial.untilPodsRespond(checked);
  return `The pod left and returned. ${await assertNoLoss(flows)}`;
}

async function followMetrics(trial: Trial): Promise<string> {
  const { name, kubectl, options } = trial;
  if (!(await kubectl.run(['get', 'apiservices', '--output=name'])).includes('/v1beta1.metrics.k8s.io'))
    throw new NotRun('The cluster has no metrics.k8s.io. Install metrics-server.');
  const pods = (await trial.listPods()).map((pod) => pod.name);
  await trial.startTraffic({ perSecond: 20 }, trial.vips.slice(0, 1));
  // The loop ends by itself if this program is killed.
  const readClock = 'IFS=. read now rest </proc/uptime';
  const loop = `while [ -e /tmp/busy ] && [ $now -lt $end ]; do ${readClock}; done`;
  await trial.shell(
    pods[0],
    `touch /tmp/busy; ${readClock}; end=$((now + ${options.timeoutSeconds})); (${loop}) >/dev/null 2>&1 &`,
  );
  try {
    return await trial.until('the busy pod has the lower weight', async () => {
      const { endpoints } = (await kubectl.get(`lvsrs/${name}`)).status;
      const [busy, idle] = pods.map((pod) => endpoints.find(({ podName }) => podName === pod));
      const format = (pod): string => `${pod.effectiveWeight} (${pod.weightReason})`;
      const seen = `A busy pod has weight ${format(busy)}, and the other ${format(idle)}.`;
      assert.ok(
        [busy, idle].some(({ weightReason }) => weightReason === 'FromLoad'),
        seen,
      );
      assert.ok(busy.effectiveWeight > 0 && 1.5 * busy.effectiveWeight < idle.effectiveWeight, seen);
      return seen;
    });
  } finally {
    await trial.shell(pods[0], 'rm /tmp/busy');
    // Later steps need connections to both pods.
    await kubectl.patch(`lvsvs/${name}`, { weightPolicy: null });
  }
}

async function serveLocalService(trial: Trial): Promise<string> {
  await trial.kubectl.create(describeService(trial.name, trial.options, 'Local'));
  const vip = await trial.untilReady(`service/${trial.name}-local`);
  const responses = await trial.untilPodsRespond(vip);
  trial.vips.push(vip);
  const [seen, own] = [listDistinct(responses, 'source'), listDistinct(responses, 'ownAddress')];
  assert.ok(seen === own, `The pods see ${seen} instead of ${own}. Is this host behind NAT?`);
  return `Both pods see the client, ${own}.`;
}

async function rollOut(trial: Trial): Promise<string> {
  const { name, kubectl } = trial;
  const old = await trial.listPods();
  const flows = await trial.startTraffic();
  // The new pods stay on and off the master.
  for (const [index, part] of ['first', 'second'].entries())
    await kubectl.patch(`deployment/${name}-${part}`, {
      template: { metadata: { labels: { version: 'new' } }, spec: describePlace(old[index].node, true) },
    });
  await trial.until('the old pods are gone', async () => {
    const left = await kubectl.run(['get', 'pods', `${trial.selector},!version`, '--output=name']);
    return left === '';
  });
  await Promise.all(trial.vips.map((vip) => trial.untilPodsRespond(vip)));
  return assertNoLoss(flows);
}

async function applyPolicy(trial: Trial): Promise<string> {
  const [, vip] = trial.vips;
  const pods = listDistinct(await trial.untilPodsRespond(vip, { port: secondPort }), 'pod');
  const flows = await trial.startTraffic();
  await trial.kubectl.create(describePolicy(trial.name));
  // Calico leaves the pod on the master open, and a health check may take the other one out.
  const isClosed = (): Promise<boolean> =>
    sample(vip, secondPort).then(
      (responses) => listDistinct(responses, 'pod') !== pods,
      () => true,
    );
  const isEnforced = await trial.until('a port is closed', isClosed, enforcementSeconds).catch(() => false);
  await Promise.all(trial.vips.map((each) => trial.untilPodsRespond(each)));
  const summary = await assertNoLoss(flows);
  if (!isEnforced || !(await isClosed()))
    throw new NotRun(`The pod network did not enforce the policy within ${enforcementSeconds} s.`);
  return `It blocks another port. ${summary}`;
}

async function movePlanned(trial: Trial): Promise<string> {
  if (!trial.options.mayDisturb) throw new NotRun('It drains the master. Allow that with --disturb.');
  const master = await trial.findMaster();
  const hasOther = async (role: string): Promise<boolean> =>
    (await trial.listDirectors()).some(
      (one) => one.name !== master.name && one.isReady && (one.role === role || one.role === 'Routed'),
    );
  if (master.hasMaintenance) throw new NotRun(`${master.name} has a spec.maintenance of yours.`);
  if (!(await hasOther('Standby'))) throw new NotRun('No other director is ready to take the VIP.');
  const flows = await trial.startTraffic({ connections: 6 });
  // Connection sync tells the backup only after a few packets.
  await Promise.all(flows.map((traffic) => traffic.flows()));
  await trial.drain(master.name);
  await trial.until(
    'another director has the VIP',
    async () => (await trial.findMaster()).name !== master.name && hasOther('Master'),
  );
  // A connection that opens while the VIP moves may fail, and each client opens one at a time.
  return `${master.name} was drained. ${await assertNoLoss(flows, 1)}`;
}

/** Ends the traffic. @returns its summary */
async function assertNoLoss(flows: readonly Traffic[], mostFailures = 0): Promise<string> {
  await Promise.all(flows.map((traffic) => traffic.flows()));
  await Promise.all(flows.map((traffic) => traffic.stop()));
  const lossy = flows.filter(({ broken, failures }) => broken.length > 0 || failures.length > mostFailures);
  assert.ok(lossy.length === 0, lossy.map(({ summary }) => summary).join('; '));
  const count = (list: 'failures' | 'requests' | 'connections'): number =>
    flows.reduce((sum, traffic) => sum + traffic[list].length, 0);
  const open = count('connections') === 0 ? '' : `, and 0 of ${count('connections')} open ones`;
  return `${count('failures')} of ${count('requests')} new connections failed${open}.`;
}

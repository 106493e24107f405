/** Finds the settings in BalancingPolicies and BackendTLSPolicies that a standalone L7 switch cannot apply. */
import { hasAdvisedWeights, type BalancingPolicyResource, type FieldPath } from '#api';
import { objectKey } from '#base';
import type { BackendTlsPolicyRecord } from '#cluster';
import {
  findConflictWinner,
  hasIneffectiveWeights,
  ineffectiveWeightsMessage,
  isConnectionPolicyField,
} from '#gateway/pure';
import { defaultDrainSettings, type Rejection } from '#plan';
import { findSchedulerProblem } from '../configuration/balancing.ts';
import { findPolicies } from '../desired/gateway-policy.ts';
import { locateProblems, type FolderObjects, type RouteObjectProblem } from './folder-objects.ts';

export function findPolicyProblems(objects: FolderObjects): readonly Rejection[] {
  const { gateways, tlsPolicies } = objects.records;
  return [
    ...[...gateways.values()].flatMap((gateway) =>
      findPolicies([gateway, objects.gatewayClass(gateway.className)], (key) =>
        objects.balancingPolicy(key),
      ).flatMap(({ metadata, spec }) => {
        const { addresses = [], port } = spec.sorryServer ?? {};
        const ports = port === undefined ? gateway.listeners.map((listener) => listener.port) : [port];
        const sorryServerProblems = addresses.flatMap((ip, index) =>
          ports
            .flatMap(
              (serverPort) => objects.serverProblemOf(gateway.namespace, { ip, port: serverPort }) ?? [],
            )
            .map((problem) => ({ ...problem, path: ['sorryServer', 'addresses', index] })),
        );
        return locateProblems(
          'BalancingPolicy',
          metadata,
          [],
          [...checkBalancingPolicy(spec), ...sorryServerProblems],
        );
      }),
    ),
    ...tlsPolicies.flatMap((policy) =>
      locateProblems('BackendTLSPolicy', policy, [], checkTlsPolicy(policy, objects)),
    ),
  ];
}

function checkBalancingPolicy(spec: BalancingPolicyResource['spec']): readonly RouteObjectProblem[] {
  const problems: RouteObjectProblem[] = [];
  const reject = (path: FieldPath, message: string): void =>
    void problems.push({ path, reason: 'NotForRequests', message });
  const rejectForConnections = (...path: readonly string[]): void =>
    reject(
      path,
      `spec.${path.join('.')} applies to connections, which the L7 switch does not forward; remove it.`,
    );
  const { scheduler, sorryServer, weightPolicy, drain } = spec;
  for (const field of Object.keys(spec)) if (isConnectionPolicyField(field)) rejectForConnections(field);
  // An omitted field has its default, so only other values are reported.
  if (drain !== undefined && drain.settleSeconds * 1000 !== defaultDrainSettings.settleMs)
    rejectForConnections('drain', 'settleSeconds');
  if (drain !== undefined && drain.udpSeconds * 1000 !== defaultDrainSettings.udpMs)
    rejectForConnections('drain', 'udpSeconds');
  if (drain?.onCordon === true)
    reject(['drain', 'onCordon'], 'spec.drain.onCordon needs a cluster; remove it.');
  const problem = scheduler && findSchedulerProblem(scheduler);
  if (problem !== undefined) reject(['scheduler'], `spec.scheduler ${problem}. Requests use round robin.`);
  if (hasAdvisedWeights(spec) && weightPolicy?.type !== 'InFlight')
    reject(
      ['weightPolicy', 'type'],
      `spec.weightPolicy.type is ${weightPolicy?.type}, which needs a cluster; ` +
        'a standalone L7 switch supports InFlight.',
    );
  if (hasIneffectiveWeights(spec)) reject([], ineffectiveWeightsMessage);
  if (sorryServer?.forwarding !== undefined)
    reject(
      ['sorryServer', 'forwarding'],
      'spec.sorryServer.forwarding applies only to directors; remove it.',
    );
  return problems;
}

function checkTlsPolicy(
  policy: BackendTlsPolicyRecord,
  objects: FolderObjects,
): readonly RouteObjectProblem[] {
  const { namespace, targets, caCertificateRefs } = policy;
  const problems: RouteObjectProblem[] = [];
  const winner = findConflictWinner(policy, objects.records.tlsPolicies);
  if (winner !== undefined) {
    const message = `BackendTLSPolicy ${winner.name} has one of these targets, and takes precedence.`;
    problems.push({ path: ['targetRefs'], reason: 'Conflicted', message });
  }
  for (const [index, { name, portName }] of targets.entries()) {
    const ports = objects.records.realServers.get(objectKey({ namespace, name }))?.spec.ports;
    if (ports !== undefined && (portName === undefined || ports.some((port) => port.name === portName)))
      continue;
    const cause =
      ports === undefined
        ? `There is no RealServer ${name} in namespace ${namespace}`
        : `RealServer ${name} has no port named ${portName}`;
    const path = ['targetRefs', index, ports === undefined ? 'name' : 'sectionName'];
    problems.push({
      path,
      reason: 'TargetNotFound',
      message: `${cause}, so the policy changes nothing there; correct the name.`,
    });
  }
  for (const [index, { name }] of caCertificateRefs.entries()) {
    // An empty string means that the ConfigMap has usable CA certificates.
    if (objects.problemOfCaCertificates(objectKey({ namespace, name })) === '') continue;
    const message =
      `There is no ConfigMap ${name} with CA certificates in namespace ${namespace}. Without any, ` +
      'its servers get no requests.';
    problems.push({
      path: ['validation', 'caCertificateRefs', index, 'name'],
      reason: 'InvalidCACertificateRef',
      message,
    });
  }
  return problems;
}

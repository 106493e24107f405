/** Decides from whom the Gateways of a folder accept the PROXY protocol. */
import { virtualServiceKeyOf } from '#api';
import { memoize, objectKey, type Cidr, type IpAddress } from '#base';
import { gatewayControllerName, type GatewayRecord } from '#cluster';
import { findProxySenderProblem } from '#gateway';
import type { GroupedResources } from '#manifests';
import type { Rejection } from '#plan';
import { findPolicies } from '../desired/gateway-policy.ts';
import { locateProblems } from './folder-objects.ts';
import type { FolderRecords } from './records.ts';

/** The accepted senders of a Gateway, or why they are rejected. Both are absent if its policy lists no senders. */
export interface ProxySenders {
  readonly accepted?: readonly Cidr[];
  readonly rejections?: readonly Rejection[];
}

/**
 * Returns a function that checks the senders of a Gateway: the networks in `proxyProtocolFrom`. None of them may
 * contain the address of a director, but a folder of manifests does not list the directors. So this uses the addresses
 * that it does know: the Gateway's VIPs, the hosts that run its L7 switches, and this host.
 */
export function createProxySenderCheck(
  {
    balancingPolicies,
    realServers,
    ownAddresses = [],
  }: GroupedResources & { readonly ownAddresses: readonly string[] | undefined },
  records: FolderRecords,
): (gateway: GatewayRecord) => ProxySenders {
  const findPolicyByKey = (key: string) =>
    balancingPolicies.find(({ metadata }) => objectKey(metadata) === key);
  return memoize((gateway: GatewayRecord): ProxySenders => {
    const gatewayClass = records.gatewayClasses.get(gateway.className);
    const owners = [
      gateway,
      gatewayClass?.controllerName === gatewayControllerName ? gatewayClass : undefined,
    ];
    const policy = findPolicies(owners, findPolicyByKey).find(({ spec }) => spec.requests !== undefined);
    const senders = policy?.spec.requests?.proxyProtocolFrom ?? [];
    if (policy === undefined || senders.length === 0) return {};
    const vipsAndSwitchHosts = records
      .virtualServicesOf(gateway)
      .flatMap(({ metadata, spec }) => [
        ...(spec.addresses ?? []).flatMap(({ ip }) => ip ?? []),
        ...realServers.flatMap((realServer) =>
          virtualServiceKeyOf(realServer) === objectKey(metadata) ? (realServer.spec.addresses ?? []) : [],
        ),
      ]);
    const why = findProxySenderProblem(senders, {
      snatRemedy: records.snatRemedyOf(objectKey(gateway)),
      nodeAddresses: [...vipsAndSwitchHosts, ...(ownAddresses as readonly IpAddress[])],
      podCidrs: [],
    });
    if (why === undefined) return { accepted: senders };
    const message = `For Gateway ${objectKey(gateway)}, spec.requests.proxyProtocolFrom ${why}.`;
    const path = ['requests', 'proxyProtocolFrom'];
    return {
      rejections: locateProblems('BalancingPolicy', policy.metadata, path, [
        { reason: 'InvalidParameters', message },
      ]),
    };
  });
}

/**
 * Sends the probes that a director would send for a new service, each once: the health check of a server, and the ARP
 * or neighbour probe for a VIP.
 */
import type { HealthCheckSpec } from '#api';
import { isInCidr, type IpAddress, type Timers } from '#base';
import { computeUplinks } from '#director';
import { probeOnce } from '#health';
import { failureReasons, probeSpecOf, voidReasons, type Target } from '#health/pure';
import { openHostNetwork } from '#host-network';
import type { TrialOptions } from './try-start.ts';

const vipProbeTimeoutMs = 500;

/** @returns why the server fails the check, or undefined if it passes */
export async function tryHealthCheck(
  check: HealthCheckSpec,
  target: Target,
  timers: Timers,
): Promise<string | undefined> {
  const { ok, spec } = probeSpecOf(check);
  if (spec === undefined) return ok ? undefined : voidReasons.Misconfigured;
  const outcome = await probeOnce(spec, target, check.timeoutSeconds * 1000, timers);
  if (outcome.kind === 'passed') return undefined;
  // The outcome `void` means that the probe says nothing about the server, for example because the check is
  // misconfigured.
  if (outcome.kind === 'void') return voidReasons[outcome.reason];
  return `${failureReasons[outcome.reason]}${outcome.status === undefined ? '' : ` (${outcome.status})`}`;
}

/**
 * Returns the MAC address of a neighbour that has the VIP. Without privileges, only a neighbour that the kernel already
 * knows is found.
 */
export async function findVipHolder(
  vip: IpAddress,
  { configuration, timers }: TrialOptions,
): Promise<string | undefined> {
  if (configuration.addressCheck === 'Off') return undefined;
  const hostNetwork = openHostNetwork();
  try {
    const bindings = computeUplinks(hostNetwork.observeLinks(), hostNetwork.observeAddresses(), configuration)
      .filter(({ subnets }) => subnets.some((subnet) => isInCidr(vip, subnet)))
      .map(({ name }) => ({ vip, device: name, announce: true }));
    hostNetwork.probeForVips(bindings);
    await new Promise<void>((resolve) => void timers.after(vipProbeTimeoutMs, resolve));
    return [...hostNetwork.listProbeReplies(bindings).values()][0];
  } finally {
    hostNetwork.close();
  }
}

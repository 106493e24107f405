import { schedulerModule } from '#api/pure';
import { ipFamily, LvsError } from '#base';
import { errno, formatErrno } from '#netlink/pure';
import type { IpvsOperation } from './types.ts';

/**
 * Explains what the errno means for this operation (net/netfilter/ipvs/ip_vs_ctl.c), if that is more specific than its
 * name. Other errors are returned unchanged.
 */
export function explainIpvsError(error: LvsError, operation: IpvsOperation): LvsError {
  const explanation = explanationOf(error, operation);
  if (explanation === undefined) return error;
  const { code, summary, hint } = explanation;
  const { operation: command, subject, errno: value, kernelMessage } = error;
  return new LvsError(code, `${summary} (${command}: ${formatErrno(value ?? 0)}, ${subject}).`, {
    cause: error,
    ...(command === undefined ? {} : { operation: command }),
    ...(subject === undefined ? {} : { subject }),
    ...(value === undefined ? {} : { errno: value }),
    ...(kernelMessage === undefined ? {} : { kernelMessage }),
    ...(hint === undefined ? {} : { hint }),
  });
}

interface Explanation {
  readonly code: LvsError['code'];
  readonly summary: string;
  readonly hint?: string;
}

export function explainMissingScheduler(scheduler: string) {
  return {
    code: 'LVS_SCHEDULER_UNAVAILABLE',
    summary: `This kernel has no IPVS scheduler "${scheduler}"`,
    hint: `Load the module ${schedulerModule(scheduler)} or choose another scheduler.`,
  } as const satisfies Explanation;
}

function explanationOf(error: LvsError, operation: IpvsOperation): Explanation | undefined {
  const isRealServer = operation.type === 'addRealServer' || operation.type === 'editRealServer';
  const isService = operation.type === 'addVirtualService' || operation.type === 'editVirtualService';
  if (error.code !== 'LVS_KERNEL_REFUSED') return undefined;
  if (isService && error.errno === errno.ENOENT) {
    return explainMissingScheduler(operation.config.scheduler);
  }
  if (isService && error.errno === errno.EAFNOSUPPORT) {
    return {
      code: 'LVS_KERNEL_REFUSED',
      summary: 'This kernel has IPv6 switched off',
      hint: 'Enable IPv6 on this director or use IPv4 addresses.',
    };
  }
  if (isRealServer && error.errno === errno.ESRCH) {
    return { code: 'LVS_KERNEL_REFUSED', summary: 'The virtual service of this real server does not exist' };
  }
  if (isRealServer && error.errno === errno.EINVAL) {
    const { service, realServer } = operation;
    if (ipFamily(realServer.rip) !== (service.kind === 'address' ? ipFamily(service.vip) : service.family))
      return {
        code: 'LVS_KERNEL_REFUSED',
        summary: 'A real server of another IP family needs TUN, and excludes connection sync',
        hint: "Set failover.synchronizeConnections: false, or use servers of the VIP's family.",
      };
    return {
      code: 'LVS_KERNEL_REFUSED',
      summary: 'The kernel does not take this real server',
      hint:
        'Its address must be unicast (the loopback interface of the network namespace must be up, or no address is), ' +
        'and a GUE tunnel needs a port.',
    };
  }
  if (isRealServer && error.errno === errno.ERANGE) {
    return {
      code: 'LVS_KERNEL_REFUSED',
      summary: 'Weight or thresholds are out of range',
      hint: 'The weight must not be negative and the lower threshold not above the upper one.',
    };
  }
  return undefined;
}
